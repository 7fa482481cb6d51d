using System.Text.Json.Nodes;
using k8s.Models;

namespace Kv.Kubernetes.Json;

/// <summary>Builds JSON merge patches (RFC 7386), in which null removes a field and a list is replaced whole.</summary>
public static class MergePatches
{
    /// <summary>Builds a patch that sets the given fields.</summary>
    public static V1Patch Of<T>(T fields) => new(KubernetesJson.SerializeToNode(fields), V1Patch.PatchType.MergePatch);

    /// <summary>Builds a patch with the differences between an object and its changed copy. The server applies the
    /// patch only if the object still has the resource version that was read.</summary>
    public static V1Patch Between<TEntity>(TEntity read, TEntity changed)
        where TEntity : IMetadata<V1ObjectMeta>
    {
        JsonObject patch = Difference(
            KubernetesJson.SerializeToNode(read).AsObject(), KubernetesJson.SerializeToNode(changed).AsObject());
        (patch["metadata"] ??= new JsonObject())["resourceVersion"] = read.ResourceVersion()
            ?? throw new ArgumentException("The object was not read from the API server.", nameof(read));
        return new V1Patch(patch, V1Patch.PatchType.MergePatch);
    }

    private static JsonObject Difference(JsonObject before, JsonObject after)
    {
        var patch = new JsonObject();
        foreach ((string name, _) in before.Where(field => !after.ContainsKey(field.Key)))
            patch[name] = null;
        foreach ((string name, JsonNode? value) in after)
        {
            if (JsonNode.DeepEquals(before[name], value))
                continue;
            patch[name] = before[name] is JsonObject old && value is JsonObject now
                ? Difference(old, now)
                : value?.DeepClone();
        }

        return patch;
    }
}
