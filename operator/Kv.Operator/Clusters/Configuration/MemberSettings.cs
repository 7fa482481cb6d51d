using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>Extracts the members' settings from a spec as JSON, which the operator stores in the status, and applies
/// such stored settings to a later spec.
///
/// The settings leave out spec.tls. A change of TLS has steps of its own, and every pod follows the present step, so
/// that going back to older settings cannot reopen a port or bring back a CA.</summary>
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

    /// <summary>Returns the fields of the spec from which the members' pods are built, as JSON. The image and the
    /// storage quota are the values that the members actually get, even if the spec leaves them to defaults.</summary>
    public static string TemplateOf(ClusterLayout layout)
    {
        JsonObject template = Copy(PodFields, NodeOf(layout.Spec), []);
        template.Remove("version");
        template["image"] = layout.MemberImage;
        template["storage"] = new JsonObject { ["quota"] = $"{layout.QuotaBytes}" };
        return template.ToJsonString();
    }

    /// <summary>Returns the pod settings, as JSON, of a spec that was reconstructed from a running pod. The JSON notes
    /// that it came from a pod.</summary>
    public static string TemplateOf(KvClusterSpec running) =>
        Copy(PodFields, NodeOf(running), new JsonObject { [FromPod] = true }).ToJsonString();

    /// <summary>Whether these stored settings were reconstructed from a running pod. Such settings include default
    /// values, so their differences from the spec do not show what a user has changed.</summary>
    public static bool IsFromPod(string template) => JsonNode.Parse(template)?[FromPod] is not null;

    /// <summary>Returns, as JSON, the fields of a valid spec that the operator stores, so that it can keep using their
    /// values if a later spec is invalid.</summary>
    public static string CheckedPartOf(KvClusterSpec spec) => Copy(CheckedFields, NodeOf(spec), []).ToJsonString();

    /// <summary>Returns a copy of the spec in which the stored pod settings replace the spec's own. Returns null if the
    /// stored settings are missing or cannot be read.</summary>
    public static KvClusterSpec? WithTemplate(KvClusterSpec spec, string? template) =>
        Overlay(PodFields, template, spec);

    /// <summary>Returns the newest stored pod settings with which a healthy member serves; null if there are none.
    /// </summary>
    public static string? LastServed(KvClusterStatus? status) => status?.Settings?.Templates?.LastOrDefault(template =>
        status.Members?.Any(member => member.Healthy == true && member.Served == template.Hash) == true)?.Spec;

    /// <summary>Returns a copy of the cluster's spec with the last valid settings from the status. Returns null if the
    /// status has no such settings, or if they may be outdated because an earlier release of the operator has managed
    /// the cluster since they were stored.</summary>
    public static KvClusterSpec? WithLastValid(V1KvCluster cluster)
    {
        if (cluster.Status?.Settings is not { } kept || kept.ObservedGeneration != cluster.Status.ObservedGeneration)
            return null;
        KvClusterSpec? spec = Overlay(CheckedFields, kept.LastValid, SecuritySettings.SpecOf(cluster));

        // The larger of the two replica counts applies, so that an invalid spec never removes a member, but can still
        // stop a scale-down that is in progress.
        if (cluster.Spec.Replicas <= KvClusterSpec.ReplicasMax)
            spec?.Replicas = Math.Max(spec.Replicas, cluster.Spec.Replicas);
        return spec;
    }

    /// <summary>The paths of the fields in which two stored sets of pod settings (JSON) differ, such as
    /// <c>spec.pod.flags</c>.</summary>
    public static string[] Differences(string one, string other) =>
        [.. Differences("spec", JsonNode.Parse(one), JsonNode.Parse(other), depth: 2)];

    /// <summary>Returns the paths of the fields in which two JSON values differ, so that the status can name what a
    /// user has changed.</summary>
    /// <param name="path">The path of the two values themselves.</param>
    /// <param name="depth">How many more levels to descend. A deeper difference is reported by the path of its
    /// ancestor.</param>
    private static IEnumerable<string> Differences(string path, JsonNode? one, JsonNode? other, int depth)
    {
        if (JsonNode.DeepEquals(one, other))
            return [];
        if (depth == 0 || (one ?? other) is not JsonObject)
            return [path];
        IEnumerable<string> keys = new[] { one, other }
            .OfType<JsonObject>()
            .SelectMany(each => each.Select(field => field.Key))
            .Distinct();
        return keys.SelectMany(key => Differences($"{path}.{key}", one?[key], other?[key], depth - 1));
    }

    /// <summary>Returns a copy of a spec in which the listed fields have the values that were stored earlier. Returns
    /// null if nothing was stored, or if it cannot be read.</summary>
    /// <param name="stored">The earlier values, as JSON from the KvCluster's status.</param>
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

    /// <summary>Gives the listed fields of <paramref name="to"/> the values that they have in <paramref name="from"/>,
    /// and returns <paramref name="to"/>. A field that the source lacks is removed from the target.</summary>
    /// <param name="fields">Paths of one or two names, such as <c>image</c> or <c>auth.jwt</c>.</param>
    private static JsonObject Copy(string[] fields, JsonObject from, JsonObject to)
    {
        foreach (string[] path in fields.Select(field => field.Split('.')))
        {
            string name = path[^1];
            JsonNode? value = ParentOf(path, from)?[name];
            JsonObject? targetParent = ParentOf(path, to);
            if (value is null)
            {
                targetParent?.Remove(name);
                continue;
            }

            if (targetParent is null)
            {
                targetParent = [];
                to[path[0]] = targetParent;
            }

            targetParent[name] = value.DeepClone();
        }

        return to;
    }

    private static JsonObject? ParentOf(string[] path, JsonObject root) =>
        path.Length == 1 ? root : root[path[0]] as JsonObject;

    private static JsonObject NodeOf(KvClusterSpec spec) => KubernetesJson.SerializeToNode(spec).AsObject();
}
