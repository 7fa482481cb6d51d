namespace Kv.Operator.Clusters.Model;

/// <summary>The state of a cluster as observed in one reconcile. Nothing carries over from earlier reconciles except
/// <see cref="Record"/>, which is read from the status, and some counters that are safe to lose.</summary>
public sealed record ObservedCluster
{
    public required DateTimeOffset Now { get; init; }

    public required ClusterRecord Record { get; init; }

    public bool HasFinalizer { get; init; } = true;

    public IReadOnlyList<ObservedPod> Pods { get; init; } = [];

    public IReadOnlyList<ObservedVolume> Volumes { get; init; } = [];

    /// <summary>The pod templates that the operator knows for this cluster. The oldest comes first, and the desired
    /// template comes last.</summary>
    public IReadOnlyList<PodTemplate> Templates { get; init; } = [];

    /// <summary>Whether the rollout is waiting for a Job that tries the desired image and flags before a member gets
    /// them.</summary>
    public bool AwaitsCheck { get; init; }

    /// <summary>The member list from a linearizable read; null if no member could serve one.</summary>
    public IReadOnlyList<MemberEntry>? Members { get; init; }

    /// <summary>The status of each member that responded.</summary>
    public IReadOnlyList<ObservedMemberStatus> Answers { get; init; } = [];

    public IReadOnlyList<ObservedAlarm> Alarms { get; init; } = [];

    /// <summary>The Kubernetes nodes on which a new member's pod could be scheduled. This is null if the operator
    /// cannot list the nodes, or did not list them because it is not considering moving a member.</summary>
    public IReadOnlyList<Place>? UsableNodes { get; init; }

    /// <summary>Since when the status has said that the loss of one Kubernetes node or zone would cost the quorum; null
    /// if there is no such risk, or if the operator is not considering moving a member.</summary>
    public DateTimeOffset? AtRiskSince { get; init; }

    /// <summary>Whether the PodDisruptionBudget blocks the eviction of the cluster's only member, because that member's
    /// data would be lost with its Kubernetes node.</summary>
    public bool IsLastMemberPinned { get; init; }

    /// <summary>Whether the storage class allows volume expansion.</summary>
    public bool CanVolumesGrow { get; init; }

    /// <summary>The actions that the API server has refused lately. A refused volume expansion and a refused restart of
    /// a rolling update are kept apart, in the next two properties, because the rules react to those refusals with
    /// other remedies.</summary>
    public IReadOnlyList<RefusedAction> Refusals { get; init; } = [];

    /// <summary>The error if a recent request to expand a volume was rejected; otherwise null.</summary>
    public string? ResizeRefusal { get; init; }

    /// <summary>The API server's refusal of the new pod for the last restart of a rolling update; null if that restart
    /// was not refused.</summary>
    public RefusedRollout? RefusedRollout { get; init; }

    /// <summary>Why the snapshot or archive from which the cluster's first member is to be restored cannot be read;
    /// null if it can be, or if none is needed.</summary>
    public string? SnapshotProblem { get; init; }

    /// <summary>What the backup folders say about an earlier cluster of this name; null if the cluster has formed, or
    /// has no folder to read.</summary>
    public ObservedPast? Past { get; init; }

    /// <summary>The KvRestores that a user has confirmed, and that have not ended or been withdrawn.</summary>
    public IReadOnlyList<ObservedRestore> Restores { get; init; } = [];

    /// <summary>Whether a KvRestore is comparing the surviving members' logs, to plan a recovery.</summary>
    public bool AreSurvivorsCompared { get; init; }

    /// <summary>The status of the restored cluster's first member (<see cref="RecoveryRecord.Successor"/>) while a
    /// KvRestore replaces the cluster's data. It is null unless that member serves as the only member of its
    /// cluster.</summary>
    public ObservedMemberStatus? Successor { get; init; }

    /// <summary>The error with which the restored cluster's first member denies the operator access while a KvRestore
    /// replaces the cluster's data; null if that member has not denied access.</summary>
    public string? SuccessorDenial { get; init; }

    /// <summary>Whether this pass will write a larger default storage quota to the status. The quota is part of the pod
    /// template, so the members will then need a restart.</summary>
    public bool RaisesQuota { get; init; }

    /// <summary>Whether a Service in spec.clientService.aliases does not select the operator's members yet. The
    /// operator takes such a Service over from an adopted etcd cluster, so that the clients keep their
    /// address.</summary>
    public bool AwaitsAliases { get; init; }

    /// <summary>A message that says what must still happen before authentication matches spec.auth.enabled; null if
    /// there is nothing to wait for.</summary>
    public string? AwaitedAuth { get; init; }

    /// <summary>The state of the etcd cluster that is being adopted; null if no adoption is in progress.</summary>
    public ObservedSource? Source { get; init; }

    /// <summary>The KvSnapshot that must be verified before an upgrade starts, as named in the KvCluster's status; null
    /// if it does not exist.</summary>
    public ObservedUpgradeSnapshot? UpgradeSnapshot { get; init; }

    /// <summary>The KvSnapshot that is taken before hibernation stops the members; null if it does not exist.</summary>
    public ObservedUpgradeSnapshot? LastSnapshot { get; init; }

    /// <summary>The names of the present and former members that have a separate claim for their write-ahead
    /// log.</summary>
    public IReadOnlyList<string> LogVolumes { get; init; } = [];

    /// <summary>Whether all Secrets that pods would mount exist and are usable.</summary>
    public bool AreCertificatesReady { get; init; } = true;

    /// <summary>For each port whose certificate issuer is changing, the time at which the operator last changed the
    /// bridge Secret.</summary>
    public IReadOnlyDictionary<TlsPort, DateTimeOffset> BridgedAt { get; init; } =
        System.Collections.ObjectModel.ReadOnlyDictionary<TlsPort, DateTimeOffset>.Empty;

    /// <summary>The recent clients of all members. They are listed only while the client ports accept both TLS and
    /// plain text.</summary>
    public IReadOnlyList<PortUser> PortUsers { get; init; } = [];

    /// <summary>Whether authentication is enabled in the store; null if no member could answer that question.</summary>
    public bool? IsAuthEnabled { get; init; }

    /// <summary>Whether a snapshot of the cluster is in progress, for which a defragmentation must wait. The operator
    /// checks this only when a defragmentation is due; otherwise the value is false.</summary>
    public bool IsSnapshotRunning { get; init; }

    /// <summary>The number of consecutive failed leadership transfers.</summary>
    public int LeaderMoveFailures { get; init; }

    /// <summary>When and why the operator's last compaction of the key history failed; null if it succeeded, or if
    /// there was none.</summary>
    public (DateTimeOffset At, string Why)? CompactionFailure { get; init; }
}

/// <summary>An entry of the cluster's member list. <see cref="Member"/> is derived from the host of the peer URL, never
/// from the list position or the self-reported name. A member that the operator does not manage is named <c>~</c> plus
/// its ID.</summary>
public sealed record MemberEntry(ulong Id, string Member, string PeerUrl)
{
    public bool IsLearner { get; init; }

    /// <summary>Whether the member has published its name, which it does on its first start.</summary>
    public bool HasStarted { get; init; }

    /// <summary>The name that the member published.</summary>
    public string PublishedName { get; init; } = "";

    /// <summary>Peer URLs other than <see cref="PeerUrl"/>.</summary>
    public IReadOnlyList<string> OtherPeerUrls { get; init; } = [];

    public bool IsOurs => !Member.StartsWith('~');
}

/// <summary>The observed state of a running etcd cluster that is being adopted.</summary>
/// <param name="ClusterId">The etcd cluster's ID; 0 if none of its endpoints responded.</param>
public sealed record ObservedSource(ulong ClusterId)
{
    /// <summary>The kind of problem that keeps the operator from adopting the etcd cluster; null if there is
    /// none.</summary>
    public BlockReason? BlockReason { get; init; }

    /// <summary>Describes for users what keeps the operator from adopting the etcd cluster; empty if nothing
    /// does.</summary>
    public string Problem { get; init; } = "";

    /// <summary>The problems that block the adoption, with one message for each. <see cref="Problem"/> joins these
    /// messages into one text.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>Whether the etcd cluster must be in the KvCluster's namespace.</summary>
    public bool IsNamespaceOnly { get; init; }
}

public enum AlarmKind
{
    NoSpace,
    Corrupt,
}

public sealed record ObservedAlarm(ulong MemberId, AlarmKind Kind);
