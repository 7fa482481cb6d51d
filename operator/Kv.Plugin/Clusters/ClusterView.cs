using System.Text.Json.Nodes;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>One version of a KvCluster.</summary>
/// <param name="source">Has read the object. Suggested commands repeat its flags.</param>
internal sealed class ClusterView(JsonNode json, Kubectl? source = null)
{
    public const string Resource = "kvclusters.kvoperator.io";
    public const string Snapshots = "kvsnapshots.kvoperator.io";
    public const string Restores = "kvrestores.kvoperator.io";

    public JsonNode Json => json;

    public string Name => json.Name();

    public string Namespace => json.Text("metadata.namespace");

    /// <summary>The flags of a suggested command. Another namespace or site may have a cluster of this name.</summary>
    public string Scope => string.Join(' ', ["-n", Namespace, .. source?.QuotedFlags ?? []]);

    /// <summary>Names the cluster in a suggested command.</summary>
    public string Arguments => $"{Name} {Scope}";

    public string WakeCommand => $"kubectl kv wake {Arguments}";

    public string HibernationNotice => $"{Name} is hibernated. To wake it, run {WakeCommand}";

    public JsonNode? Spec => json["spec"];

    public JsonNode? Status => json["status"];

    /// <summary>Null if the cluster has no archive.</summary>
    public JsonNode? ArchiveDestination =>
        Spec.At("archive") is { } archive ? archive["destination"] ?? Spec.At("snapshots.destination") : null;

    public JsonNode[] Members => Status.Items("members");

    /// <summary>Whether the status was written for the present spec.</summary>
    public bool IsObserved => Status.Number("observedGeneration") >= json.Number("metadata.generation");

    /// <summary>Whether all members serve. A refused or failed change keeps such a cluster from being Ready.</summary>
    public bool IsUp => Says("Ready") ||
        (Says("Available") && Status.Number("readyReplicas") >= Spec.Number("replicas") &&
            (Says("SpecValid", "False") || Status.At("failedRollout") is not null));

    public bool IsStandby => Status.Text("phase") == "Standby";

    /// <summary>Whether it is sealed, replaced or a standby. It then does not become ready by itself.</summary>
    public bool IsOutOfService => IsStandby || Status.Items("conditions").Any(
        each => each.Text("type") is "Ready" or "Degraded" && each.Text("reason") is "Sealed" or "Replaced");

    public bool IsAsleep => Status.Text("hibernation.step") == "Asleep";

    public bool UsesTls => Status.Text("tls.client.mode") is { Length: > 0 } mode
        ? mode is "Tls" or "TlsPreferred"
        : Spec.At("tls.client") is not null;

    public static async Task<ClusterView> ReadAsync(Kubectl kubectl, string name) =>
        new(await kubectl.GetAsync($"{Resource}/{name}"), kubectl);

    /// <summary>The selector of the members' pods.</summary>
    public static string PodsOf(string name) => $"app.kubernetes.io/name=kv-node,kvoperator.io/cluster={name}";

    public JsonNode? Condition(string type) =>
        Array.Find(Status.Items("conditions"), each => each.Text("type") == type);

    /// <summary>All that is wrong, the worst first. An earlier operator writes only the condition Degraded, and may
    /// have left an old list alone.</summary>
    public JsonNode?[] Problems
    {
        get
        {
            JsonNode[] listed = Status.Items("problems");
            JsonNode? degraded = Condition("Degraded");
            bool isCurrent = listed.Any(each => each.Text("reason") == degraded.Text("reason"));
            return isCurrent ? [.. listed] : [degraded];
        }
    }

    public JsonObject? PodAnnotations() => Spec.At("podMetadata.annotations")?.AsObject();

    public bool Says(string type, string status = "True") => Condition(type).Text("status") == status;

    /// <param name="name">Without the prefix <c>kvoperator.io/</c>.</param>
    public string Annotation(string name) => (json.At("metadata.annotations")?[$"kvoperator.io/{name}"]).Text();

    /// <summary>This cluster's snapshots in a list, newest first.</summary>
    public JsonNode[] SnapshotsIn(JsonNode? list) =>
    [
        .. list.Items("items").Where(each => each.Text("spec.cluster") == Name)
            .OrderByDescending(each => each.Time("status.completedAt") ?? each.Time("metadata.creationTimestamp")),
    ];

    public static bool IsGood(JsonNode snapshot) =>
        snapshot.Text("status.phase") == "Done" && snapshot.IsTrue("status.verified");
}
