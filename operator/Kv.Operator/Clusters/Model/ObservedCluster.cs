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

    /// <summary>The known templates, the oldest first and the desired one last.</summary>
    public IReadOnlyList<PodTemplate> Templates { get; init; } = [];

    /// <summary>Whether a Job is checking the desired image and flags.</summary>
    public bool AwaitsCheck { get; init; }

    /// <summary>The member list from a linearizable read; null if no member could serve one.</summary>
    public IReadOnlyList<MemberEntry>? Members { get; init; }

    /// <summary>The status of each member that responded.</summary>
    public IReadOnlyList<ObservedMemberStatus> Answers { get; init; } = [];

    public IReadOnlyList<ObservedAlarm> Alarms { get; init; } = [];

    /// <summary>The nodes that accept a new member's pod. Null if they cannot be listed, or no move is in question.
    /// </summary>
    public IReadOnlyList<Place>? UsableNodes { get; init; }

    /// <summary>Since when the status has said that the loss of one node or zone would cost the quorum.</summary>
    public DateTimeOffset? AtRiskSince { get; init; }

    /// <summary>Whether the disruption budget protects a single member, because its data would not survive.</summary>
    public bool IsLastMemberPinned { get; init; }

    /// <summary>Whether the storage class allows volume expansion.</summary>
    public bool CanVolumesGrow { get; init; }

    /// <summary>The error if a recent request to expand a volume was rejected; otherwise null.</summary>
    public string? ResizeRefusal { get; init; }

    /// <summary>Null unless the API server has refused the last restart of a rolling update.</summary>
    public RefusedRollout? RefusedRollout { get; init; }

    /// <summary>Why the bootstrap or recovery snapshot cannot be read; null if it can be, or if none is needed.
    /// </summary>
    public string? SnapshotProblem { get; init; }
    /// <summary>The KvRestores whose plan is confirmed, and that have not ended or been withdrawn.</summary>
    public IReadOnlyList<ObservedRestore> Restores { get; init; } = [];

    /// <summary>The status of <see cref="RecoveryRecord.Successor"/>; null unless it serves as the only member of its
    /// cluster.</summary>
    public ObservedMemberStatus? Successor { get; init; }

    /// <summary>The error with which that member denies the operator access, if it does.</summary>
    public string? SuccessorDenial { get; init; }

    /// <summary>Whether the next status has a larger default quota, which makes the members outdated.</summary>
    public bool RaisesQuota { get; init; }

    /// <summary>Whether an alias does not lead to the operator's members yet.</summary>
    public bool AwaitsAliases { get; init; }

    /// <summary>What spec.auth.enabled still waits for; null if it is in force.</summary>
    public string? AwaitedAuth { get; init; }

    /// <summary>The state of the etcd cluster being adopted; null if no adoption is in progress.</summary>
    public ObservedSource? Source { get; init; }

    /// <summary>The pre-upgrade KvSnapshot named in the record; null if it does not exist.</summary>
    public ObservedUpgradeSnapshot? UpgradeSnapshot { get; init; }

    /// <summary>The KvSnapshot that precedes hibernation; null if it does not exist.</summary>
    public ObservedUpgradeSnapshot? LastSnapshot { get; init; }

    /// <summary>The members, present or former, that have a claim for their log.</summary>
    public IReadOnlyList<string> LogVolumes { get; init; } = [];

    /// <summary>Whether all Secrets that pods would mount exist and are usable.</summary>
    public bool AreCertificatesReady { get; init; } = true;

    /// <summary>For each port whose issuer changes: when its bridge was last changed.</summary>
    public IReadOnlyDictionary<TlsPort, DateTimeOffset> BridgedAt { get; init; } =
        System.Collections.ObjectModel.ReadOnlyDictionary<TlsPort, DateTimeOffset>.Empty;

    /// <summary>The recent clients of all members, while their client ports accept TLS and plain text.</summary>
    public IReadOnlyList<PortUser> PortUsers { get; init; } = [];

    /// <summary>Null if no member could say.</summary>
    public bool? IsAuthEnabled { get; init; }

    /// <summary>Whether a snapshot is in progress. Checked only when a defragmentation is due; otherwise false.
    /// </summary>
    public bool IsSnapshotRunning { get; init; }

    /// <summary>The number of consecutive failed leadership transfers.</summary>
    public int LeaderMoveFailures { get; init; }

    /// <summary>When and why the last compaction failed; null if it succeeded.</summary>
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

/// <summary>The observed state of an etcd cluster being adopted.</summary>
/// <param name="ClusterId">Its ID; 0 if no endpoint responded.</param>
public sealed record ObservedSource(ulong ClusterId)
{
    /// <summary>The problem that blocks the adoption, if any.</summary>
    public BlockReason? BlockReason { get; init; }

    /// <summary>Describes the problem for users.</summary>
    public string Problem { get; init; } = "";

    /// <summary>The same, with one entry for each problem.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];
}

/// <summary>The status that one member reported.</summary>
public sealed record ObservedMemberStatus(string Member, ulong Id, ulong ClusterId)
{
    /// <summary>The leader as this member sees it; 0 for none.</summary>
    public ulong LeaderId { get; init; }

    public bool IsLearner { get; init; }

    public ulong RaftIndex { get; init; }

    public ulong AppliedIndex { get; init; }

    public long Revision { get; init; }

    public ulong Term { get; init; }

    /// <summary>The last entry of its log. It is null if the image does not report that, and such an image also
    /// ignores <see cref="RevisionFloor"/>.</summary>
    public (ulong Term, ulong Index)? LastEntry { get; init; }

    /// <summary>Whether a linearizable read through the member succeeded, which proves that it takes part in the
    /// cluster.</summary>
    public bool ServesReads { get; init; }

    /// <summary>The number of consecutive observations in which the member was caught up with the leader.</summary>
    public int CaughtUpObservations { get; init; }

    /// <summary>This member's view of the membership, in a canonical form for comparison.</summary>
    public string MembersSeen { get; init; } = "";

    public long StoreBytes { get; init; }

    public long StoreInUseBytes { get; init; }

    /// <summary>Whether the member rejects writes for lack of memory.</summary>
    public bool IsMemoryFull { get; init; }

    public string Version { get; init; } = "";

    /// <summary>The kv-node release; empty for etcd and for releases before 10.2.0.</summary>
    public string Release { get; init; } = "";

    /// <summary>Since when all checks of its data have passed; null if this process has not finished them.</summary>
    public DateTimeOffset? CheckedAt { get; init; }

    /// <summary>When it replaced a damaged file; null if this process has not.</summary>
    public DateTimeOffset? RepairedAt { get; init; }

    /// <summary>The file that is damaged or gone although the member serves, or null.</summary>
    public string? DamagedFile { get; init; }

    /// <summary>The hashes of its last comparison; null if this process has made none.</summary>
    public Kvoperator.ComparedHashes? Hashes { get; init; }

    /// <summary>The fingerprint of its quotas for prefixes; null if its release has none.</summary>
    public string? Quotas { get; init; }

    /// <summary>Whether it knows that it is in a preferred zone; null if its release has no priorities.</summary>
    public bool? IsPreferred { get; init; }

    /// <summary>The ID of its seal, or "none"; null if its release knows no seals.</summary>
    public string? Seal { get; init; }

    /// <summary>The recent clients of a port that accepts TLS and plain text; null if the member cannot have one,
    /// or if the operator's user lacks the role root.</summary>
    public IReadOnlyList<PortUser>? PortUsers { get; init; }

    /// <summary>The writes that the process has served, and their total time.</summary>
    public (long Count, double Seconds) Writes { get; init; }

    /// <summary>The cluster version; empty if not reported.</summary>
    public string ClusterVersion { get; init; } = "";

    /// <summary>The storage version; empty if not reported, as with etcd 3.5.</summary>
    public string DataVersion { get; init; } = "";
}

public enum AlarmKind
{
    NoSpace,
    Corrupt,
}

public sealed record ObservedAlarm(ulong MemberId, AlarmKind Kind);
