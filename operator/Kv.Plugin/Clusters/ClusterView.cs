using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>A KvCluster as it was read at one moment, with the questions that the commands ask about it.</summary>
/// <param name="source">The kubectl that read the object. Commands that are suggested to the user repeat its
/// flags.</param>
internal sealed class ClusterView(JsonNode json, Kubectl? source = null)
{
    public const string Resource = $"{ResourceKinds.ClusterPlural}.{Names.Group}";
    public const string Snapshots = $"{ResourceKinds.SnapshotPlural}.{Names.Group}";
    public const string Restores = $"{ResourceKinds.RestorePlural}.{Names.Group}";
    public const string Users = $"{ResourceKinds.UserPlural}.{Names.Group}";

    public JsonNode Json => json;

    public string Name => json.Name();

    public string Namespace => json.Text("metadata.namespace");

    /// <summary>The namespace and the name, such as <c>shop/demo</c>.</summary>
    public string Title => $"{Namespace}/{Name}";

    /// <summary>The flags that a suggested command needs to reach this cluster, because another namespace or site may
    /// have a cluster of the same name.</summary>
    public string Scope => ScopeIn(Namespace);

    /// <summary>The kubeconfig context from which the cluster was read. It is null for the current context.</summary>
    public string? Context => source?.Context;

    /// <summary>The etcd cluster ID. It is empty until the cluster has formed, so it is also empty for a
    /// standby.</summary>
    public string Id => Status.Text(StatusField.ClusterId);

    /// <summary>The ID of the cluster whose data a standby holds, or a promoted cluster has taken over. It is empty if
    /// there is no such cluster.</summary>
    public string SourceId => Status.Text(StatusField.StandbySourceId);

    /// <summary>The name of the source that spec.standby names.</summary>
    public string SourceName => Spec.At(SpecField.Standby).At(StandbyField.Cluster)?.Text() ?? Name;

    /// <summary>The namespace of the source that spec.standby names.</summary>
    public string SourceNamespace => Spec.At(SpecField.Standby).At(StandbyField.Namespace)?.Text() ?? Namespace;

    /// <summary>The reason of a standby's condition Following.</summary>
    public string FollowingReason => Condition(ConditionTypes.Following).Text("reason");

    /// <summary>Whether the operator reports that the cluster is a standby that does not follow its source.</summary>
    public bool HasStoppedFollowing => IsStandby && Says(ConditionTypes.Following, "False");

    /// <summary>The arguments that name this cluster in a suggested command, such as <c>demo -n shop</c>.</summary>
    public string Arguments => $"{Name} {Scope}";

    public string StatusCommand => $"kubectl kv status {Arguments}";

    public string WakeCommand => $"kubectl kv wake {Arguments}";

    public string EditCommand => $"kubectl edit kvcluster {Arguments} {Kubectl.ManagerFlag}";

    public string HibernationNotice => IsReplaced
        ? $"{Name} is hibernated, and a standby has replaced it. Use the other site."
        : $"{Name} is hibernated. To wake it, run {WakeCommand}";

    /// <summary>The spec, with the security settings that it leaves out and that the operator keeps in force. A copy of
    /// this spec therefore gives a new cluster that admits the same clients.</summary>
    public JsonNode? Spec => field ??= SecuritySections.Complete(json);

    public JsonNode? Status => json["status"];

    /// <summary>The status's message, whose commands have the user's flags.</summary>
    public string Message => WithScope(Status.Text(StatusField.Message));

    /// <summary>The destination to which the cluster writes its archive. It is null if the cluster has no
    /// archive.</summary>
    public JsonNode? ArchiveDestination => ArchiveDestinationIn(Spec);

    /// <summary>The name of the Secret that holds the private key for the cluster's backups.</summary>
    public string IdentitySecret =>
        Spec.At(SpecField.ArchiveIdentitySecret)?.Text() ??
        Status.At(StatusField.RestoredFromIdentitySecret)?.Text() ??
        Spec.At(SpecField.BootstrapFromSnapshotIdentitySecret)?.Text() ??
        $"{Name}-backup-identity";

    public JsonNode[] Members => Status.Items(StatusField.Members);

    /// <summary>Whether the operator has seen the present spec, so that the status describes that spec.</summary>
    public bool IsObserved => Status.Number(StatusField.ObservedGeneration) >= json.Number("metadata.generation");

    /// <summary>Whether all members serve. That can be true although the cluster is not Ready, because an invalid spec,
    /// a failed rollout or a change of TLS that waits for clients keeps the condition Ready false.</summary>
    public bool IsUp
    {
        get
        {
            if (Says(ConditionTypes.Ready))
                return true;
            bool hasAllReplicas = Status.Number(StatusField.ReadyReplicas) >= Spec.Number(SpecField.Replicas);
            bool hasFailedChange =
                Says(ConditionTypes.SpecValid, "False") || Status.At(StatusField.FailedRollout) is not null;
            bool isSwitchingTls = Condition(ConditionTypes.Ready).Text("reason") == Reasons.SwitchingTls;
            return Says(ConditionTypes.Available) && hasAllReplicas && (hasFailedChange || isSwitchingTls);
        }
    }

    /// <summary>Whether clients can write, which needs a quorum but not all members.</summary>
    public bool TakesWrites =>
        Says(ConditionTypes.Available) && !Status.Items(StatusField.Conditions).Any(ReportsHandover);

    /// <summary>Whether the cluster is a standby. A paused standby has the phase Paused, so it is recognized by having
    /// a standby's status and no cluster ID.</summary>
    public bool IsStandby => Status.Text(StatusField.Phase) switch
    {
        ClusterPhases.Standby => true,
        ClusterPhases.Paused => Id == "" && Status.At(StatusField.Standby) is not null,
        _ => false,
    };

    /// <summary>Whether the cluster is a standby, has been sealed for a switchover, or has been replaced by its
    /// standby. Such a cluster does not become ready by itself, so a command must not wait for that.</summary>
    public bool IsOutOfService => IsStandby || IsReplaced || Status.Items(StatusField.Conditions).Any(ReportsHandover);

    /// <summary>Whether the cluster has found the notice that a promoted standby writes into its source's
    /// archive.</summary>
    public bool IsReplaced => Status.IsTrue(StatusField.ArchiveReplaced);

    public bool IsSealed => Status.Text(StatusField.SealStep) is nameof(SealStep.Sealing) or nameof(SealStep.Sealed);

    public bool IsAsleep => Status.Text(StatusField.HibernationStep) == HibernationSteps.Asleep;

    /// <summary>Whether clients should connect with TLS. The status decides, because a change of the spec takes a
    /// rollout. The spec is used only if the status has no mode.</summary>
    public bool UsesTls => Status.Text(StatusField.TlsClientMode) switch
    {
        "" => SecuritySections.TlsOf(Spec, SpecField.TlsClient) is not null,
        TlsModes.Tls or TlsModes.TlsPreferred => true,
        _ => false,
    };

    public static async Task<ClusterView> ReadAsync(Kubectl kubectl, string name) =>
        new(await kubectl.GetAsync($"{Resource}/{name}"), kubectl);

    public static JsonNode? ArchiveDestinationIn(JsonNode? spec) =>
        spec.At(SpecField.Archive) is null
            ? null
            : spec.At(SpecField.ArchiveDestination) ?? spec.At(SpecField.SnapshotsDestination);

    /// <summary>Returns the label selector for the pods of a cluster's members.</summary>
    public static string PodsOf(string name) => $"{Names.AppName}={Names.AppNameValue},{Names.Cluster}={name}";

    /// <summary>Returns the flags that a suggested command needs to reach a namespace at this cluster's site.</summary>
    public string ScopeIn(string @namespace) => string.Join(' ', ["-n", @namespace, .. source?.QuotedFlags ?? []]);

    /// <inheritdoc cref="Kubectl.WithScope"/>
    public string WithScope(string text) => source?.WithScope(text) ?? text;

    public JsonNode? Condition(string type) =>
        Array.Find(Status.Items(StatusField.Conditions), each => each.Text("type") == type);

    public JsonObject? PodAnnotations() => Spec.At(SpecField.PodMetadataAnnotations)?.AsObject();

    /// <summary>Whether the cluster has the condition with the given status.</summary>
    public bool Says(string type, string status = "True") => Condition(type).Text("status") == status;

    /// <summary>Returns the value of the cluster's annotation, or an empty text if there is none.</summary>
    public string Annotation(string name) => (json.At("metadata.annotations")?[name]).Text();

    /// <summary>Picks this cluster's KvSnapshots from a list, and returns the newest first.</summary>
    public JsonNode[] SnapshotsIn(JsonNode? list) =>
        [.. list.Items("items").Where(each => each.Text(SnapshotField.Cluster) == Name).OrderByDescending(TimeOf)];

    public static DateTimeOffset? TimeOf(JsonNode snapshot) =>
        snapshot.Time(SnapshotField.CompletedAt) ?? snapshot.Time("metadata.creationTimestamp");

    public static bool IsGood(JsonNode snapshot) =>
        snapshot.Text(SnapshotField.Phase) == SnapshotPhases.Done && snapshot.IsTrue(SnapshotField.Verified);

    private static bool ReportsHandover(JsonNode condition)
    {
        bool isSummary = condition.Text("type") is ConditionTypes.Ready or ConditionTypes.Degraded;
        return isSummary && condition.Text("reason") is Reasons.Sealed or Reasons.Replaced;
    }
}
