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

/// <summary>Whether a container beside kv-node keeps a pod from being ready.</summary>
public enum SidecarProblem
{
    None,

    /// <summary>A sidecar is starting, fails its probe or has exited. It may only be waiting for kv-node.</summary>
    NotReady,

    /// <summary>A sidecar has exited many times. Without a probe, it makes the pod ready for a moment at each start.
    /// </summary>
    KeepsExiting,

    /// <summary>The kubelet cannot pull a sidecar's image, or cannot create its container.</summary>
    CannotStart,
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

    /// <summary>Whether a backup tool such as Velero is still copying files from its backup onto the pod's
    /// volume.</summary>
    public bool IsBeingRestored { get; init; }

    /// <summary>When the pod's init container finished converting another cluster's data on its volume into that of a
    /// new cluster. The value is <see cref="DateTimeOffset.MaxValue"/> while the container's first attempt is running,
    /// and null in all other cases.</summary>
    public DateTimeOffset? DetachedAt { get; init; }

    /// <summary>The progress of the inspection, if this is a temporary pod that reports what data a member's volume
    /// holds; null if the pod runs a member.</summary>
    public VolumeInspection? Inspection { get; init; }

    public required string Template { get; init; }

    public required DateTimeOffset CreatedAt { get; init; }

    public bool IsTerminating { get; init; }

    /// <summary>Whether the pod is in a terminal phase, for example after eviction.</summary>
    public bool IsFinished { get; init; }

    /// <summary>When the pod became ready; null if it is not ready.</summary>
    public DateTimeOffset? ReadySince { get; init; }

    /// <summary>When the pod last became ready or unready; null if the kubelet has not reported either.</summary>
    public DateTimeOffset? ReadinessChangedAt { get; init; }

    /// <summary>The --initial-cluster value of a joining pod; empty if it starts from existing data.</summary>
    public string InitialCluster { get; init; } = "";

    /// <summary>The sequence number of the recovery from quorum loss that started this pod with --force-new-cluster; 0
    /// for any other pod.</summary>
    public int Recovery { get; init; }

    /// <summary>Whether the client Service may select the pod.</summary>
    public bool IsOpenToClients { get; init; }

    /// <summary>The Kubernetes node; empty until the pod is scheduled.</summary>
    public string Node { get; init; } = "";

    /// <summary>The zone of the pod's Kubernetes node; empty if that is not known.</summary>
    public string Zone { get; init; } = "";

    /// <summary>Recent restarts of the kv-node container since the pod was last ready.</summary>
    public int Crashes { get; init; }

    /// <summary>Whether the pod's failure has a known cause other than the member's data, such as a lack of memory or a
    /// failing sidecar.</summary>
    public bool HasExternalProblem { get; init; }

    /// <summary>Whether the kubelet has yet to start kv-node. If such a pod is not ready, that is no evidence that the
    /// member's data is bad.</summary>
    public bool AwaitsStart { get; init; }

    /// <summary>Whether the kubelet cannot get kv-node's image.</summary>
    public bool LacksImage { get; init; }

    /// <summary>Whether the pod cannot start because it waits for an image, a Secret or a ConfigMap that an earlier
    /// spec named, but the present spec no longer does. Such a thing may have been deleted for good.</summary>
    public bool AwaitsDroppedObject { get; init; }

    /// <summary>Whether kv-node reports progress in opening or repairing its database, or in catching up.</summary>
    public bool IsAdvancing { get; init; }

    /// <summary>Whether the member cannot start without help, because its database or log is damaged, and kv-node's own
    /// repair of the files is waiting or has failed.</summary>
    public bool HasDamagedFiles { get; init; }

    /// <summary>When kv-node started. This is null if kv-node is not running, or if its container has been restarted in
    /// this pod.</summary>
    public DateTimeOffset? StartedAt { get; init; }

    /// <summary>Whether the error with which kv-node last exited says that the member's data directory is damaged or
    /// missing.</summary>
    public bool ReportsBadData { get; init; }

    /// <summary>Whether kv-node has exited because it must replace its damaged database with a peer's, and its volume
    /// has no room for both files.</summary>
    public bool LacksRoomToRepair { get; init; }

    /// <summary>Whether the member keeps failing to receive the leader's snapshot, and its volume is too small to hold
    /// that snapshot beside the present database.</summary>
    public bool LacksRoomToCatchUp { get; init; }

    /// <summary>Whether a full volume was the reason for kv-node's last exit.</summary>
    public bool HadFullDisk { get; init; }

    /// <summary>The memory limit of kv-node; 0 if it has none.</summary>
    public long MemoryLimitBytes { get; init; }

    /// <summary>The memory request of kv-node; 0 if it has none.</summary>
    public long MemoryRequestBytes { get; init; }

    /// <summary>Since when the pod's Kubernetes node, or the node that holds the pod's volume, has been down; null if
    /// that node is not down.</summary>
    public DateTimeOffset? NodeDownSince { get; init; }

    /// <summary>Whether the pod's Kubernetes node is cordoned, and so accepts no new pods. The operator finds this out
    /// only for a pod that is not ready.</summary>
    public bool IsNodeCordoned { get; init; }

    public PodProblem Problem { get; init; }

    public SidecarProblem Sidecar { get; init; }

    /// <summary>Why the pod does not run or is not ready, as a clause for the cluster's status; empty if no cause is
    /// known.</summary>
    public string ProblemText { get; init; } = "";

    /// <summary>Whole sentences that say what happens next about the pod's problem, or what the user can do; empty if
    /// there is nothing to add to <see cref="ProblemText"/>.</summary>
    public string ProblemAdvice { get; init; } = "";

    /// <summary>The kinds of connections that the pod's client port accepts; null if the pod runs no member. The two
    /// modes that accept both TLS and plain text cannot be distinguished from the pod.</summary>
    public TlsMode? ClientPort { get; init; }

    public TlsMode? PeerPort { get; init; }

    public TlsMode? ModeOf(TlsPort port) => port == TlsPort.Client ? ClientPort : PeerPort;
}
