using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>One version of a KvCluster.</summary>
/// <param name="source">Has read the object. Suggested commands repeat its flags.</param>
internal sealed class ClusterView(JsonNode json, Kubectl? source = null)
{
    public const string Resource = $"{ResourceKinds.ClusterPlural}.{Names.Group}";
    public const string Snapshots = $"{ResourceKinds.SnapshotPlural}.{Names.Group}";
    public const string Restores = $"{ResourceKinds.RestorePlural}.{Names.Group}";
    public const string Users = $"{ResourceKinds.UserPlural}.{Names.Group}";

    public JsonNode Json => json;

    public string Name => json.Name();

    public string Namespace => json.Text("metadata.namespace");

    /// <summary>The flags of a suggested command. Another namespace or site may have a cluster of this name.</summary>
    public string Scope => string.Join(' ', ["-n", Namespace, .. source?.QuotedFlags ?? []]);

    /// <summary>Null for the kubeconfig's current context.</summary>
    public string? Context => source?.Context;

    /// <summary>Empty until the cluster has formed, and so for a standby.</summary>
    public string Id => Status.Text(StatusField.ClusterId);

    /// <summary>Names the cluster in a suggested command.</summary>
    public string Arguments => $"{Name} {Scope}";

    public string WakeCommand => $"kubectl kv wake {Arguments}";

    public string EditCommand => $"kubectl edit kvcluster {Arguments} {Kubectl.ManagerFlag}";

    public string HibernationNotice => IsReplaced
        ? $"{Name} is hibernated, and a standby has replaced it. Use the other site."
        : $"{Name} is hibernated. To wake it, run {WakeCommand}";

    public JsonNode? Spec => json["spec"];

    public JsonNode? Status => json["status"];

    /// <summary>Null if the cluster has no archive.</summary>
    public JsonNode? ArchiveDestination => ArchiveDestinationIn(Spec);

    /// <summary>The Secret with the private key for the cluster's backups.</summary>
    public string IdentitySecret =>
        Spec.At(SpecField.ArchiveIdentitySecret)?.Text() ??
        Status.At(StatusField.RestoredFromIdentitySecret)?.Text() ??
        Spec.At(SpecField.BootstrapFromSnapshotIdentitySecret)?.Text() ??
        $"{Name}-backup-identity";

    public JsonNode[] Members => Status.Items(StatusField.Members);

    /// <summary>Whether the status was written for the present spec.</summary>
    public bool IsObserved => Status.Number(StatusField.ObservedGeneration) >= json.Number("metadata.generation");

    /// <summary>Whether all members serve. A refused or failed change keeps such a cluster from being Ready.</summary>
    public bool IsUp => Says(ConditionTypes.Ready) ||
        (Says(ConditionTypes.Available) &&
            Status.Number(StatusField.ReadyReplicas) >= Spec.Number(SpecField.Replicas) &&
            (Says(ConditionTypes.SpecValid, "False") || Status.At(StatusField.FailedRollout) is not null));

    /// <summary>A pause changes the phase, but not what the cluster is.</summary>
    public bool IsStandby => Status.Text(StatusField.Phase) == ClusterPhases.Standby ||
        (Status.Text(StatusField.Phase) == ClusterPhases.Paused && Id == "" &&
            Status.At(StatusField.Standby) is not null);

    /// <summary>Whether it is sealed, replaced or a standby. It then does not become ready by itself.</summary>
    public bool IsOutOfService => IsStandby || IsReplaced || Status.Items(StatusField.Conditions).Any(
        each => each.Text("type") is ConditionTypes.Ready or ConditionTypes.Degraded &&
            each.Text("reason") is Reasons.Sealed or Reasons.Replaced);

    /// <summary>Whether it has seen the mark that a promoted standby puts in its archive.</summary>
    public bool IsReplaced => Status.IsTrue(StatusField.ArchiveReplaced);

    public bool IsSealed => Status.Text(StatusField.SealStep) is nameof(SealStep.Sealing) or nameof(SealStep.Sealed);

    public bool IsAsleep => Status.Text(StatusField.HibernationStep) == HibernationSteps.Asleep;

    public bool UsesTls => Status.Text(StatusField.TlsClientMode) is { Length: > 0 } mode
        ? mode is TlsModes.Tls or TlsModes.TlsPreferred
        : Spec.At(SpecField.TlsClient) is not null;

    public static async Task<ClusterView> ReadAsync(Kubectl kubectl, string name) =>
        new(await kubectl.GetAsync($"{Resource}/{name}"), kubectl);

    public static JsonNode? ArchiveDestinationIn(JsonNode? spec) =>
        spec.At(SpecField.Archive) is null
            ? null
            : spec.At(SpecField.ArchiveDestination) ?? spec.At(SpecField.SnapshotsDestination);

    /// <summary>The selector of the members' pods.</summary>
    public static string PodsOf(string name) => $"{Names.AppName}={Names.AppNameValue},{Names.Cluster}={name}";

    public JsonNode? Condition(string type) =>
        Array.Find(Status.Items(StatusField.Conditions), each => each.Text("type") == type);

    /// <summary>All that is wrong, the worst first. An earlier operator writes only the condition Degraded, and may
    /// have left an old list alone.</summary>
    public JsonNode?[] Problems
    {
        get
        {
            JsonNode[] listed = Status.Items(StatusField.Problems);
            JsonNode? degraded = Condition(ConditionTypes.Degraded);
            bool isCurrent = listed.Any(each => each.Text("reason") == degraded.Text("reason"));
            return isCurrent ? [.. listed] : [degraded];
        }
    }

    public JsonObject? PodAnnotations() => Spec.At(SpecField.PodMetadataAnnotations)?.AsObject();

    public bool Says(string type, string status = "True") => Condition(type).Text("status") == status;

    /// <summary>Returns the value of the cluster's annotation, or an empty text if there is none.</summary>
    public string Annotation(string name) => (json.At("metadata.annotations")?[name]).Text();

    /// <summary>This cluster's snapshots in a list, newest first.</summary>
    public JsonNode[] SnapshotsIn(JsonNode? list) =>
    [
        .. list.Items("items").Where(each => each.Text(SnapshotField.Cluster) == Name)
            .OrderByDescending(each => each.Time(SnapshotField.CompletedAt) ?? each.Time("metadata.creationTimestamp")),
    ];

    public static bool IsGood(JsonNode snapshot) =>
        snapshot.Text(SnapshotField.Phase) == SnapshotPhases.Done && snapshot.IsTrue(SnapshotField.Verified);
}
