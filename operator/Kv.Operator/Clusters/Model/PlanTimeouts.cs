namespace Kv.Operator.Clusters.Model;

/// <summary>The planner's timeouts, intervals and retry limits. A member that is starting or catching up may exceed
/// them while it makes progress; see <see cref="ObservedPod.IsAdvancing"/>.</summary>
public sealed record PlanTimeouts
{
    /// <summary>The polling interval while an operation is in progress.</summary>
    public TimeSpan Recheck { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The operator restarts the pod of a member that has been unhealthy for this long. The delay gives the
    /// kubelet time to restart the container first.</summary>
    public TimeSpan SilentBeforeRestart { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>The delay between the operator's first and second restart of an unhealthy member. It doubles with each
    /// further restart.</summary>
    public TimeSpan BetweenRestarts { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>The operator replaces a member that is still unhealthy after it has restarted the member's pod this
    /// many times.</summary>
    public int RestartsMax { get; init; } = 3;

    /// <summary>After this many container restarts, a member's data directory is presumed damaged, provided that
    /// another member works with the same pod template.</summary>
    public int CrashesMax { get; init; } = 5;

    /// <summary>A learner that has not caught up within this time is removed, because it blocks other repairs.
    /// </summary>
    public TimeSpan LearnerDeadline { get; init; } = TimeSpan.FromMinutes(30);

    /// <summary>A rolling update stops if an updated pod is not healthy within this time.</summary>
    public TimeSpan RollDeadline { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>How long a pod must keep failing before the operator blames the pod's template. The kubelet makes two
    /// attempts in that time.</summary>
    public TimeSpan FailingBeforeChange { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>How long a member must be unable to pull its image before a pending upgrade becomes urgent. The
    /// operator then requests the pre-upgrade snapshot at once, or skips it if its Job cannot pull the image either.
    /// The delay exists because a registry may fail for only a moment.</summary>
    public TimeSpan ImageMissingFor { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The delay before a rollout tries a pod template again with which a member has failed. It grows fourfold
    /// with each attempt.</summary>
    public TimeSpan BetweenRollouts { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How long an action that the API server has refused gives way to other work, before the operator tries
    /// that action again. The delay spans several reconcile passes, so that the later planning rules get their turn.
    /// </summary>
    public TimeSpan BetweenRefusals { get; init; } = TimeSpan.FromSeconds(25);

    /// <summary>The delay before a member tries a failed pod template again, if the member cannot return to its old
    /// template because that names an image, a Secret or a ConfigMap which no longer exists.</summary>
    public TimeSpan BetweenTriesWithoutWayBack { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>In a rolling update, how long a restarted member must be ready before the next member is
    /// restarted.</summary>
    public TimeSpan StableBeforeNext { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>A loss of quorum shorter than this is treated as transient.</summary>
    public TimeSpan QuorumLostAfter { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The interval between attempts to free space in a full database whose keys have not changed.</summary>
    public TimeSpan BetweenSpaceRecoveries { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The shortest interval between compactions of a full database while clients are deleting keys from
    /// it.</summary>
    public TimeSpan AfterDeletions { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long an unsafe distribution of the members over nodes or zones must last before the operator moves
    /// a member. The delay gives a node drain time to finish.</summary>
    public TimeSpan MoveAfter { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The operator cancels the move of a member to a better node or zone if the new pod has not started
    /// within this time.</summary>
    public TimeSpan MoveStartDeadline { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How long the operator waits after it has cancelled the move of a member to a better node or zone,
    /// before it tries another move.</summary>
    public TimeSpan BetweenMoves { get; init; } = TimeSpan.FromHours(6);

    /// <summary>The retry delay after a failed compaction. Other actions continue meanwhile.</summary>
    public TimeSpan BetweenCompactions { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The retry delay after a failed pre-upgrade snapshot.</summary>
    public TimeSpan BetweenUpgradeSnapshots { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The minimum interval between defragmentations of one member.</summary>
    public TimeSpan BetweenDefragmentations { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>How long a member's Kubernetes node may be down before the member is replaced. The delay gives the node
    /// time to reboot.</summary>
    public TimeSpan NodeTimeout { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>During a change of the TLS settings, how long pods and clients get to load a changed Secret. It is also
    /// how long no client must have used the old kind of connection (TLS or plain text) before the members refuse that
    /// kind.</summary>
    public TimeSpan TrustSettling { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How long a cluster may take to regain its quorum after hibernation. After this time, the missing quorum
    /// is reported as it would be for any other cluster.</summary>
    public TimeSpan WakeDeadline { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How long a cluster whose data is known waits to learn whether a standby has replaced it, before its
    /// members start anyway.</summary>
    public TimeSpan MarkWait { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a promoted cluster holds back its writes while its own archive has not begun.</summary>
    public TimeSpan FirstBaseWait { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>How long the restored cluster's first member may take to start, counted from when the restore began to
    /// replace the old cluster. After this time, the restore brings the old cluster back. A member whose process is
    /// running gets four times as long, so that it can load a large database.</summary>
    public TimeSpan SwitchDeadline { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How long the kubelet gets to expand a mounted file system before the pod is restarted.</summary>
    public TimeSpan OnlineResizeTimeout { get; init; } = TimeSpan.FromMinutes(5);
}
