using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>Cuts the members' settings out of a spec, as JSON for the status, and lays them over a later spec.
///
/// spec.tls is not among them. Its changes have steps of their own, and every pod follows the present step, so that
/// older settings cannot reopen a port or bring back a CA.</summary>
internal static class MemberSettings
{
    private const string FromPod = "fromPod";

    private static readonly string[] PodFields =
    [
        "image", "version", "imagePullPolicy", "imagePullSecrets", "options", "env", "compaction", "resources",
        "scheduling", "podMetadata", "pod", "auth.jwt", "storage.quota",
    ];

    private static readonly string[] CheckedFields =
        [.. PodFields, "replicas", "storage.size", "storage.log", "defragmentation", "rolloutWindows"];

    /// <summary>What the members' pods are built from, with the image and the quota that they get.</summary>
    public static string TemplateOf(ClusterLayout layout)
    {
        JsonObject template = Copy(PodFields, NodeOf(layout.Spec), []);
        template.Remove("version");
        template["image"] = layout.MemberImage;
        template["storage"] = new JsonObject { ["quota"] = $"{layout.QuotaBytes}" };
        return template.ToJsonString();
    }

    /// <summary>The template for settings that were read from a pod.</summary>
    public static string TemplateOf(KvClusterSpec running) =>
        Copy(PodFields, NodeOf(running), new JsonObject { [FromPod] = true }).ToJsonString();

    /// <summary>Such a template includes defaults, so its differences are not what a user has changed.</summary>
    public static bool IsFromPod(string template) => JsonNode.Parse(template)?[FromPod] is not null;

    /// <summary>The fields that an invalid spec leaves as they were.</summary>
    public static string CheckedPartOf(KvClusterSpec spec) => Copy(CheckedFields, NodeOf(spec), []).ToJsonString();

    /// <returns>Null if the text cannot be read.</returns>
    public static KvClusterSpec? WithTemplate(KvClusterSpec spec, string? template) =>
        Overlay(PodFields, template, spec);

    /// <returns>Null if the status has no valid spec, or if an earlier operator has run the cluster since.</returns>
    public static KvClusterSpec? WithLastValid(V1KvCluster cluster)
    {
        if (cluster.Status?.Settings is not { } kept || kept.ObservedGeneration != cluster.Status.ObservedGeneration)
            return null;
        KvClusterSpec? spec = Overlay(CheckedFields, kept.LastValid, cluster.Spec);

        // A refused spec removes no member, but it can stop a removal.
        if (cluster.Spec.Replicas <= KvClusterSpec.ReplicasMax)
            spec?.Replicas = Math.Max(spec.Replicas, cluster.Spec.Replicas);
        return spec;
    }

    /// <summary>The paths of the fields in which two templates differ, such as <c>spec.pod.flags</c>.</summary>
    public static string[] Differences(string one, string other) =>
        [.. Differences("spec", JsonNode.Parse(one), JsonNode.Parse(other), depth: 2)];

    private static IEnumerable<string> Differences(string path, JsonNode? one, JsonNode? other, int depth)
    {
        if (JsonNode.DeepEquals(one, other))
            return [];
        if (depth == 0 || (one ?? other) is not JsonObject)
            return [path];
        return new[] { one, other }.OfType<JsonObject>().SelectMany(each => each.Select(field => field.Key)).Distinct()
            .SelectMany(key => Differences($"{path}.{key}", one?[key], other?[key], depth - 1));
    }

    private static KvClusterSpec? Overlay(string[] fields, string? stored, KvClusterSpec spec)
    {
        try
        {
            return stored is not null && JsonNode.Parse(stored) is JsonObject from
                ? Copy(fields, from, NodeOf(spec)).Deserialize<KvClusterSpec>(KubernetesJson.Options)
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static JsonObject Copy(string[] fields, JsonObject from, JsonObject to)
    {
        foreach (string[] path in fields.Select(field => field.Split('.')))
        {
            JsonObject? ParentIn(JsonObject root) => path.Length == 1 ? root : root[path[0]] as JsonObject;
            if (ParentIn(from)?[path[^1]] is { } value)
                (ParentIn(to) ?? (to[path[0]] = new JsonObject()))[path[^1]] = value.DeepClone();
            else
                ParentIn(to)?.Remove(path[^1]);
        }

        return to;
    }

    private static JsonObject NodeOf(KvClusterSpec spec) => KubernetesJson.SerializeToNode(spec).AsObject();
}
