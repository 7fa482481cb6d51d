using System.Text.Json.Nodes;

namespace Kv.Operator.Resources.ToolPods;

/// <summary>What holds for every pod that the operator or the plugin runs, except the members. Add a rule for all of
/// them here, and its test to ToolPodTests.</summary>
/// <remarks>The plugin compiles this file too, and has no Kubernetes types, so the rules work on JSON. A pod may be a
/// copy of one that already follows them. The rules are for the pod as a whole: each tool sets its containers later.
/// A new rule replaces each running archiver and standby once, and restarts no member.</remarks>
internal static class ToolPodRules
{
    /// <summary>The label that keeps an object from Velero. A restored tool would run again.</summary>
    public const string NoBackup = "velero.io/exclude-from-backup";

    /// <summary>With the value "false", this annotation keeps the cluster autoscaler from removing a pod's node.
    /// </summary>
    public const string SafeToEvict = "cluster-autoscaler.kubernetes.io/safe-to-evict";

    /// <summary>With the value "true", this annotation keeps Karpenter from removing a pod's node.</summary>
    public const string DoNotDisrupt = "karpenter.sh/do-not-disrupt";

    /// <param name="pod">A pod, or a Job's template for one.</param>
    /// <param name="userAnnotations">From spec.podMetadata. Those of a running pod would not do, because a sidecar's
    /// injector skips a pod that has its mark.</param>
    public static void Apply(JsonNode pod, JsonObject? userAnnotations)
    {
        JsonNode metadata = ChildOf(pod, "metadata");
        ChildOf(metadata, "labels")[NoBackup] = "true";
        foreach ((string key, JsonNode? value) in userAnnotations ?? [])
            ChildOf(metadata, "annotations")[key] ??= value?.DeepClone();

        JsonNode spec = ChildOf(pod, "spec");
        spec["automountServiceAccountToken"] = false;
        spec["enableServiceLinks"] = false;
    }

    private static JsonNode ChildOf(JsonNode parent, string name) => parent[name] ??= new JsonObject();
}
