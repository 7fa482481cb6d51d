using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using k8s.Models;
using Kv.Kubernetes.Entities;

namespace Kv.Kubernetes.Json;

/// <summary>Adapts the JSON form of the classes in <c>k8s.Models</c>, to which no attributes can be added.</summary>
internal static class ModelContracts
{
    private static readonly ConditionalWeakTable<object, object?> UnknownFields = [];

    /// <summary>The parts of a pod that keep the JSON fields which their models do not know. A custom resource may
    /// embed these parts without a schema. Its author can then use fields that are newer than the models, and those
    /// fields must reach the pod.</summary>
    private static readonly Type[] EmbeddedParts =
    [
        typeof(V1Affinity), typeof(V1NodeAffinity), typeof(V1NodeSelector), typeof(V1NodeSelectorTerm),
        typeof(V1NodeSelectorRequirement), typeof(V1PreferredSchedulingTerm), typeof(V1PodAffinity),
        typeof(V1PodAntiAffinity), typeof(V1WeightedPodAffinityTerm), typeof(V1PodAffinityTerm),
        typeof(V1LabelSelector), typeof(V1LabelSelectorRequirement), typeof(V1Container), typeof(V1Volume),
        typeof(V1VolumeMount), typeof(V1PodSecurityContext),
    ];

    private static readonly Type[] WithMicroTimes =
    [
        typeof(V1LeaseSpec), typeof(Eventsv1Event), typeof(Eventsv1EventSeries), typeof(Corev1Event),
        typeof(Corev1EventSeries),
    ];

    /// <summary>The order in which a schema's fields are written. People read the generated CRDs, so a field's
    /// description comes before its nested schemas.</summary>
    private static readonly string[] SchemaOrder =
    [
        "description", "type", "format", "default", "enum", "minimum", "maximum", "minLength", "maxLength", "pattern",
        "maxItems", "maxProperties", "required", "properties",
    ];

    public static void Apply(JsonTypeInfo model)
    {
        if (model.Kind != JsonTypeInfoKind.Object)
            return;
        if (EntityKind.Find(model.Type) is { } kind)
            CompleteEntity(model, kind);
        if (EmbeddedParts.Contains(model.Type))
            KeepUnknownFields(model);
        if (WithMicroTimes.Contains(model.Type))
        {
            foreach (var time in Named(model, "acquireTime", "renewTime", "eventTime", "lastObservedTime"))
                time.CustomConverter = MicroTimeConverter.For(time.PropertyType);
        }

        if (model.Type == typeof(V1JSONSchemaProps))
            PutFirst(model, SchemaOrder);
    }

    /// <summary>Makes every object serialize with its kind. It also ensures that an object's kind, metadata, spec and
    /// status are not null after the object is read, although the server omits some of them in lists.</summary>
    private static void CompleteEntity(JsonTypeInfo model, EntityKind kind)
    {
        void SetKind(object value)
        {
            var entity = (k8s.IKubernetesObject)value;
            entity.ApiVersion ??= kind.ApiVersion;
            entity.Kind ??= kind.Kind;
        }

        JsonPropertyInfo[] parts =
            [.. Named(model, "metadata", "spec", "status").Where(part => part.PropertyType != typeof(string))];
        PutFirst(model, "apiVersion", "kind", "metadata");
        model.OnSerializing = SetKind;
        model.OnDeserialized = value =>
        {
            SetKind(value);
            foreach (var part in parts)
            {
                if (part.Get!(value) is null)
                    part.Set!(value, Activator.CreateInstance(part.PropertyType));
            }

            if (value is IMetadata<V1ObjectMeta> entity)
                KubernetesJson.Trim?.Invoke(entity);
        };
    }

    private static void KeepUnknownFields(JsonTypeInfo model)
    {
        var rest = model.CreateJsonPropertyInfo(typeof(Dictionary<string, JsonElement>), nameof(UnknownFields));
        rest.IsExtensionData = true;
        rest.Get = owner => UnknownFields.TryGetValue(owner, out object? fields) ? fields : null;
        rest.Set = UnknownFields.AddOrUpdate;
        model.Properties.Add(rest);
    }

    private static void PutFirst(JsonTypeInfo model, params string[] names)
    {
        foreach (var property in Named(model, names))
            property.Order = Array.IndexOf(names, property.Name) - names.Length;
    }

    private static IEnumerable<JsonPropertyInfo> Named(JsonTypeInfo model, params string[] names) =>
        model.Properties.Where(property => names.Contains(property.Name));
}
