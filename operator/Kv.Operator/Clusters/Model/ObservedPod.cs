namespace Kv.Operator.Clusters.Model;

/// <summary>Why a pod does not run, as far as Kubernetes knows.</summary>
public enum PodProblem
{
    None,
    Unschedulable,
    ImageMissing,
    Crashing,
    OutOfMemory,

    /// <summary>An init container is failing.</summary>
    InitFailing,

    /// <summary>The kubelet cannot start kv-node, for example because a mount, the network or a sidecar fails.
    /// </summary>
    NotStarting,
}

/// <summary>The observed pod of a member. <see cref="Version"/> is its resource version, used as a delete precondition
/// so that a pod that has changed since is not deleted.</summary>
public sealed record ObservedPod(string Member, string Uid, string Version)
{
    /// <summary>Whether the pod belongs to this KvCluster rather than an earlier one with the same name.</summary>
    public bool IsOurs { get; init; } = true;

    /// <summary>Whether the pod was made for an earlier KvCluster of the same name, or is a restored copy of one.
    /// </summary>
    public bool IsLeftOver { get; init; }

    /// <summary>Whether a backup tool is still filling the pod's volume.</summary>
    public bool IsBeingRestored { get; init; }

    /// <summary>When its init container finished turning old data into a new cluster's, or the maximum while its first
    /// attempt runs; otherwise null.</summary>
    public DateTimeOffset? DetachedAt { get; init; }

    /// <summary>Null unless the pod only inspects its volume.</summary>
    public VolumeInspection? Inspection { get; init; }

    public required string Template { get; init; }

    public required DateTimeOffset CreatedAt { get; init; }

    public bool IsTerminating { get; init; }

    /// <summary>Whether the pod is in a terminal phase, for example after eviction.</summary>
    public bool IsFinished { get; init; }

    /// <summary>When the pod became ready; null if it is not ready.</summary>
    public DateTimeOffset? ReadySince { get; init; }

    /// <summary>The --initial-cluster value of a joining pod; empty if it starts from existing data.</summary>
    public string InitialCluster { get; init; } = "";

    /// <summary>The number of the recovery that started this pod with --force-new-cluster; otherwise 0.</summary>
    public int Recovery { get; init; }

    /// <summary>Whether the client Service may select the pod.</summary>
    public bool IsOpenToClients { get; init; }

    /// <summary>The Kubernetes node; empty until the pod is scheduled.</summary>
    public string Node { get; init; } = "";

    /// <summary>The zone of its node; empty if that is not known.</summary>
    public string Zone { get; init; } = "";

    /// <summary>Recent restarts of the kv-node container since the pod was last ready.</summary>
    public int Crashes { get; init; }

    /// <summary>Whether something other than its data explains why it fails, such as memory or a sidecar.</summary>
    public bool HasExternalProblem { get; init; }

    /// <summary>Whether the kubelet has yet to start kv-node. Such a pod says nothing about its data.</summary>
    public bool AwaitsStart { get; init; }

    /// <summary>Whether the kubelet cannot get kv-node's image.</summary>
    public bool LacksImage { get; init; }

    /// <summary>Whether it waits for an image, a Secret or a ConfigMap that the spec no longer names.</summary>
    public bool AwaitsDroppedObject { get; init; }

    /// <summary>Whether kv-node reports progress in opening or repairing its database, or in catching up.</summary>
    public bool IsAdvancing { get; init; }

    /// <summary>Whether the member cannot start by itself: its repair waits, or has failed.</summary>
    public bool HasDamagedFiles { get; init; }

    /// <summary>When kv-node started; null if it does not run or has been restarted in this pod.</summary>
    public DateTimeOffset? StartedAt { get; init; }

    /// <summary>Whether kv-node's last error says that its data is damaged or missing.</summary>
    public bool ReportsBadData { get; init; }

    /// <summary>Whether kv-node has exited because its volume has no room for a second database.</summary>
    public bool LacksRoomToRepair { get; init; }

    /// <summary>Whether its snapshot transfers keep failing, on a volume that is too small for two databases.</summary>
    public bool LacksRoomToCatchUp { get; init; }

    /// <summary>Whether a full volume was the reason for kv-node's last exit.</summary>
    public bool HadFullDisk { get; init; }

    /// <summary>The memory limit of kv-node; 0 if it has none.</summary>
    public long MemoryLimitBytes { get; init; }

    /// <summary>The memory request of kv-node; 0 if it has none.</summary>
    public long MemoryRequestBytes { get; init; }

    /// <summary>Since when its node, or the node that holds its volume, is down; null if it is not.</summary>
    public DateTimeOffset? NodeDownSince { get; init; }

    /// <summary>Whether its node takes no new pods. Known only for a pod that is not ready.</summary>
    public bool IsNodeCordoned { get; init; }

    public PodProblem Problem { get; init; }

    /// <summary>The problem as described by Kubernetes.</summary>
    public string ProblemText { get; init; } = "";

    /// <summary>What its client port accepts; null if it runs no member. Both modes that accept both look alike.
    /// </summary>
    public TlsMode? ClientPort { get; init; }

    public TlsMode? PeerPort { get; init; }

    public TlsMode? ModeOf(TlsPort port) => port == TlsPort.Client ? ClientPort : PeerPort;
}

/// <summary>The observed PersistentVolumeClaim of a member.</summary>
public sealed record ObservedVolume(string Member, string Uid, string Version)
{
    public bool IsOurs { get; init; } = true;

    public bool IsTerminating { get; init; }

    /// <summary>Whether the member's pods get the default memory request and limit.</summary>
    public bool HasDefaultMemory { get; init; }

    /// <summary>Whether the bound volume no longer exists, or is reachable only from a deleted node.</summary>
    public bool IsLost { get; init; }

    /// <summary>The ID of the cluster whose data the volume holds; 0 if it has not been marked.</summary>
    public ulong MarkedFor { get; init; }

    /// <summary>Whether the volume was kept after its member left, and now belongs to no member.</summary>
    public bool IsRetained { get; init; }

    public long RequestedBytes { get; init; }

    public long CapacityBytes { get; init; }

    /// <summary>Whether an expansion is waiting for the file system resize, which may need a remount.</summary>
    public bool AwaitsRestart { get; init; }

    /// <summary>The volume's problem as described by Kubernetes, if any.</summary>
    public string ProblemText { get; init; } = "";

    public DateTimeOffset? ResizePendingSince { get; init; }

    /// <summary>Whether an earlier KvCluster of the same name left it behind.</summary>
    public bool IsLeftOver { get; init; }

    public VolumeOrigin Origin { get; init; }

    /// <summary>Whether it was restored from a backup of a running cluster that had today's spec.bootstrap.</summary>
    public bool IsRestoredWithSpec { get; init; }

    /// <summary>The original's ID, from the choice of this copy until the new cluster has marked it; otherwise 0.
    /// </summary>
    public ulong CopyOf { get; init; }

    public bool IsChosenCopy => IsOurs && !IsRetained && CopyOf != 0;

    /// <summary>The revision that the inspection found on a chosen copy; 0 if it is not known.</summary>
    public long CopiedRevision { get; init; }

    /// <summary>The revision with which a cluster on this copy begins.</summary>
    public long FloorAt(DateTimeOffset now) => RevisionFloor.Estimate(now, CopiedRevision);

    /// <summary>Whether it was taken over from an earlier KvCluster.</summary>
    public bool IsResumed { get; init; }

    /// <summary>Whether its member is known to have been removed, or fenced by a recovery.</summary>
    public bool IsStale { get; init; }

    /// <summary>The number of the recovery that has fenced it; null if it is not fenced.</summary>
    public int? FencedBy { get; init; }

    /// <summary>The UID of the KvRestore that fills it; null once a member may have run on it.</summary>
    public string? PreparedFor { get; init; }

    /// <summary>The annotation that marks a standby's volume; null for any other volume.</summary>
    public string? StandbyNote { get; init; }

    public bool IsStandby => StandbyNote is not null;

    /// <summary>The voters when its cluster was deleted; empty if they were not recorded.</summary>
    public IReadOnlyList<string> Voters { get; init; } = [];

    public string? StorageClass { get; init; }

    /// <summary>The class that the spec named when it was created; null if none was recorded.</summary>
    public string? RequestedClass { get; init; }

    public bool HoldsOtherThan(ulong clusterId) =>
        Origin == VolumeOrigin.Copy || (MarkedFor != 0 && MarkedFor != clusterId);
}
