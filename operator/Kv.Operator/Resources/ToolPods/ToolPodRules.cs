using System.Text.Json.Nodes;

namespace Kv.Operator.Resources.ToolPods;

/// <summary>Applies the settings that every pod of the operator or the kubectl plugin must have, except the members'
/// pods. Add a rule for all of these pods here, and its test to ToolPodTests.</summary>
/// <remarks>The rules work on JSON, because the plugin compiles this file too and has no Kubernetes types. A rule must
/// be safe to apply twice, because a pod may be a copy of a pod that already follows the rules. The rules cover only
/// the pod as a whole, because each tool sets its containers later. A new rule replaces each running archiver and
/// standby once, and restarts no member.</remarks>
internal static class ToolPodRules
{
    /// <summary>The label that excludes an object from Velero's backups. Without the label, a Job or helper pod that
    /// Velero restores would run again.</summary>
    public const string NoBackup = "velero.io/exclude-from-backup";

    /// <summary>With the value "false", this annotation keeps the cluster autoscaler from removing a pod's node.
    /// </summary>
    public const string SafeToEvict = "cluster-autoscaler.kubernetes.io/safe-to-evict";

    /// <summary>With the value "true", this annotation keeps Karpenter from removing a pod's node.</summary>
    public const string DoNotDisrupt = "karpenter.sh/do-not-disrupt";

    /// <summary>Gives a helper pod the settings that all such pods need: exclusion from Velero's backups, the user's
    /// annotations, and neither a service account token nor variables for Services.</summary>
    /// <param name="pod">The JSON of a pod, or of a Job's pod template.</param>
    /// <param name="userAnnotations">The annotations from spec.podMetadata. The annotations of a running pod cannot be
    /// used instead, because a sidecar injector annotates the pods that it has handled, and would skip a new pod that
    /// has such an annotation.</param>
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
