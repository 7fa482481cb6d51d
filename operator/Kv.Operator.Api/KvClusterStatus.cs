using System.ComponentModel;
using k8s.Models;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

public sealed class KvClusterStatus : ApiModel
{
    [Description("The metadata.generation that this status is based on.")]
    public long? ObservedGeneration { get; set; }

    [Description("The metadata.uid that this status was written for. A status with another UID is discarded.")]
    public string? ObservedUid { get; set; }

    [Description(
        "Time when the operator last confirmed this status. It is renewed every five minutes, so an older time means " +
        "that the status may be out of date.")]
    public DateTime? ObservedAt { get; set; }

    [Description("One-word summary of the cluster's state, such as Running. See conditions for details.")]
    public string? Phase { get; set; }

    [Description("What the operator is doing or waiting for. If it is idle, the worst problem, if any.")]
    public string? Message { get; set; }

    [Description("Number of members, including those that are joining and excluding those that are being removed.")]
    public int? Replicas { get; set; }

    [Description("Number of voting members that are healthy and ready.")]
    public int? ReadyReplicas { get; set; }

    [Description("Label selector for the member pods. Autoscalers read it through the scale subresource.")]
    public string? Selector { get; set; }

    [Description(
        "Cluster ID, in hexadecimal. It is set when the cluster forms, and changes only if the cluster is recovered " +
        "from a snapshot, its archive or copied volumes.")]
    public string? ClusterId { get; set; }

    [Description("etcd version that the members report. If they run different versions, this is the lowest one.")]
    public string? Version { get; set; }

    [Description("Lowest kv-node release among the members. Unset if a member reports none.")]
    public string? Release { get; set; }

    [Description("Lowest storage version that the members report. Empty if no member has reported one.")]
    public string? DataVersion { get; set; }

    [Description("The version change in progress, if any.")]
    public KvUpgradeStatus? Upgrade { get; set; }

    [Description("The pre-upgrade snapshot for the upgrade in progress.")]
    public KvUpgradeSnapshotStatus? UpgradeSnapshot { get; set; }

    [Description(
        "Image that the members run. If the spec sets neither image nor version, the operator keeps using this " +
        "image. Changing the operator's default version therefore does not restart the members.")]
    public string? Image { get; set; }

    [Description(
        "Storage quota in bytes that applies if spec.storage.quota is unset. It increases only after all volumes " +
        "have been expanded.")]
    public long? DefaultQuota { get; set; }

    [Description("Progress of adopting the etcd cluster given in spec.bootstrap.fromEtcd.")]
    public KvAdoptionStatus? Adoption { get; set; }

    [Description("Name of the member that is currently the leader.")]
    public string? Leader { get; set; }

    [Description("Number that the next new member gets in its name. Numbers are never reused.")]
    public int? NextMember { get; set; }

    [ItemsMaximum(32)]
    [XListMapKeys("name")]
    [Description("State of each member that the operator manages.")]
    public IList<KvMemberStatus>? Members { get; set; }

    [Description("The operation in progress, if any.")]
    public KvOperationStatus? Operation { get; set; }

    [Description(
        "Pod template hash and member list, recorded at each restart of a rolling update. The operator uses them to " +
        "detect unexpected membership changes.")]
    public string? MembersBeforeRoll { get; set; }

    [Description("The settings that the members fall back on. Set once the cluster has formed.")]
    public KvSettingsStatus? Settings { get; set; }

    [Description("Why the members do not get the settings in the spec. Absent unless those have failed.")]
    public KvFailedRolloutStatus? FailedRollout { get; set; }

    [Description("Time when the cluster started from copied volumes, with a new ID.")]
    public DateTime? CopiedAt { get; set; }

    [Description("Time when the operator last tried to compact the key history because a database was full.")]
    public DateTime? CompactedAt { get; set; }

    [Description("Revision of the store at that time.")]
    public long? CompactedRevision { get; set; }

    [Description(
        "How far the revision is ahead of the one that a restore without a quorum takes from the clock. Such a " +
        "restore adds it. Usually unset.")]
    public long? RevisionLead { get; set; }

    [Description("Time when the operator began to replace a failed member. Unset once the replacement votes.")]
    public DateTime? ReplacingSince { get; set; }

    [Description("Time when the operator last cancelled a move of a member to another node.")]
    public DateTime? MoveFailedAt { get; set; }

    [Description("Time when the cluster lost quorum. Unset while it has quorum.")]
    public DateTime? QuorumLostSince { get; set; }

    [Description("The restore in place or recovery from quorum loss that is changing the cluster, if any.")]
    public KvRecoveryStatus? Recovery { get; set; }

    [Description("The most recent finished restore in place or recovery from quorum loss.")]
    public KvPastRecoveryStatus? LastRecovery { get; set; }

    [PreserveUnknownFields]
    [Description("Only the operator of release 10.6.0 uses this field.")]
    public KvRetiredStatus? RecoverRequest { get; set; }

    [ItemsMaximum(32)]
    [Description("The volumes that restores have set aside, the newest first. They are kept until you delete them.")]
    public IList<KvOldVolume>? OldVolumes { get; set; }

    [PreserveUnknownFields]
    [Description("The spec.bootstrap.fromSnapshot that the cluster formed with. It stays if that field is removed.")]
    public SnapshotSource? RestoredFrom { get; set; }

    [Description("Earliest expiry time of the cluster's certificates.")]
    public DateTime? CertificatesExpireAt { get; set; }

    [Description("Current step of a CA rotation. Absent if no rotation is in progress.")]
    public string? AuthorityRotation { get; set; }

    [Description(
        "The value of the annotation kvoperator.io/refuse-clients that lets the CA rotation go on. Set only while " +
        "the rotation waits for clients.")]
    public string? AuthorityRotationOverride { get; set; }

    [Description("What the client and peer ports accept. Set once the cluster has formed.")]
    public KvTlsStatus? Tls { get; set; }

    [Description("The settings that protect the cluster, including those that the spec leaves out.")]
    public KvSecurityStatus? Security { get; set; }

    [Description("Progress of spec.hibernated. Absent while the cluster is awake.")]
    public KvHibernationStatus? Hibernation { get; set; }

    [Description("State of the snapshot schedule in spec.snapshots.")]
    public KvScheduleStatus? Snapshots { get; set; }

    [Description("State of the archive in spec.archive.")]
    public KvArchiveStatus? Archive { get; set; }

    [Description("What the standby has replayed. It stays after a promotion, until the source is marked as replaced.")]
    public KvStandbyStatus? Standby { get; set; }

    [Description("ID of the cluster that last gave way to a standby of this name.")]
    public string? SetAside { get; set; }

    [Description("State of the seal that stops all changes for a switchover.")]
    public KvSealStatus? Seal { get; set; }

    [Description("State of spec.auth.enabled and of the KvUsers. Unset if the cluster has never had either.")]
    public KvAuthStatus? Auth { get; set; }

    [Description("How soon a person must act, as the worst problem says: Now, Today or Soon. None without a problem.")]
    public string? Attention { get; set; }

    [Description("The newest moment that the snapshots or the archive can restore. Unset if there is no backup.")]
    public DateTime? RestorableUntil { get; set; }

    [Description("What holds the restorable data: Archive, Snapshot or Standby. None if there is no backup.")]
    public string? Backup { get; set; }

    [ItemsMaximum(KvProblem.CountMax)]
    [Description("All that is wrong, the worst first. Absent if no person has to act.")]
    public IList<KvProblem>? Problems { get; set; }

    [ItemsMaximum(32)]
    [XListMapKeys("type")]
    [Description("Conditions of the cluster, such as Available, Ready, Progressing and Degraded.")]
    public IList<V1Condition>? Conditions { get; set; }
}

/// <summary>The recorded and observed state of one member.</summary>
public sealed class KvMemberStatus : ApiModel
{
    [Description("Name of the member and of its pod.")]
    public string Name { get; set; } = "";

    [Description("Lifecycle phase of the member: Joining, Ready, Leaving or Replacing.")]
    public string? Phase { get; set; }

    [Description("Why the member is being replaced: BadData, Outvoted, Unhealthy, JoinAborted or Placement.")]
    public string? Cause { get; set; }

    [Description("Time when the member entered its current phase.")]
    public DateTime? Since { get; set; }

    [Description("Why the member entered its current phase.")]
    public string? Reason { get; set; }

    [Description("Member ID, in hexadecimal.")]
    public string? Id { get; set; }

    [Description("Raft role of the member: Leader, Voter, Learner or None.")]
    public string? Role { get; set; }

    [Description("True if the member is a voter and passes the operator's health check.")]
    public bool? Healthy { get; set; }

    [Description("etcd version that the member last reported.")]
    public string? Version { get; set; }

    [Description("kv-node release that the member last reported.")]
    public string? Release { get; set; }

    [Description("Approximate number of log entries that the member has yet to apply. Absent up to 1,000.")]
    public long? Lag { get; set; }

    [Description("The last log entry that the member knows to be committed. Present only without a quorum.")]
    public long? RaftIndex { get; set; }

    [Description("Approximate size of the database file, in bytes. Updated when it changes by more than 10%.")]
    public long? DbSize { get; set; }

    [Description("Approximate number of bytes in use in the database file. Updated when it changes by more than 10%.")]
    public long? DbSizeInUse { get; set; }

    [Description("Time since which the member's files and its hash have passed a complete check. Updated hourly.")]
    public DateTime? CheckedAt { get; set; }

    [Description("Time when the member last found its database or log damaged and repaired it.")]
    public DateTime? RepairedAt { get; set; }

    [Description("The file, wal or database, that is damaged or gone. The member serves, but may not start again.")]
    public string? DamagedFile { get; set; }

    [ItemsMaximum(4)]
    [Description("Active alarms for this member (NoSpace or Corrupt), as reported by a healthy member.")]
    public IList<string>? Alarms { get; set; }

    [Description("Kubernetes node that the member's pod runs on.")]
    public string? Node { get; set; }

    [Description("Zone that the member's pod runs in, if known.")]
    public string? Zone { get; set; }

    [Description("True if the cluster was bootstrapped from this member.")]
    public bool? Seed { get; set; }

    [Description("Time when the member stopped serving requests. Unset while it is healthy.")]
    public DateTime? SilentSince { get; set; }

    [Description("Number of times the operator has restarted the member since it was last healthy.")]
    public int? Restarts { get; set; }

    [Description("Time when the operator last restarted the member.")]
    public DateTime? RestartedAt { get; set; }

    [Description("Hash of the pod template that a rollout has given to this member.")]
    public string? RolledTo { get; set; }

    [Description("Hash of the pod template with which the member last served, and with which it returns.")]
    public string? Served { get; set; }

    [Description("Time since which the member has not served although its pod is on a node that is up.")]
    public DateTime? FailingSince { get; set; }

    [Description("Time when the operator last defragmented the member.")]
    public DateTime? DefragmentedAt { get; set; }
}

public sealed class KvUpgradeStatus : ApiModel
{
    [Description("Release or version that the upgrade started from.")]
    public string? From { get; set; }

    [Description("Target release or version.")]
    public string? To { get; set; }
}

public sealed class KvOperationStatus : ApiModel
{
    [Description("Type of the operation, such as Scaling, Rolling or Repairing.")]
    public string? Type { get; set; }

    [Description("Not currently set by the operator.")]
    public string? Member { get; set; }

    [Description("Why the operation was started.")]
    public string? Reason { get; set; }

    [Description("Time when the operation started.")]
    public DateTime? StartedAt { get; set; }
}

/// <summary>The progress of a recovery, saved before each step.</summary>
public sealed class KvRecoveryStatus : ApiModel
{
    [Description("What requested the recovery, as kvr/NAME.")]
    public string? Request { get; set; }

    [Description("UID of the KvRestore.")]
    public string? RestoreUid { get; set; }

    [Description("The revision with which the restored cluster begins, if the members' image can set it.")]
    public long? NewRevision { get; set; }

    [Description("Sequence number of the recovery. The cluster's first recovery is 1.")]
    public int? Number { get; set; }

    [Description("Current step of the recovery: Fencing, Forcing, Restarting, Seeding, Clearing or Ending.")]
    public string? Step { get; set; }

    [Description("Where the data comes from: Survivor, Snapshot, Archive, OldVolumes or Standby.")]
    public string? Source { get; set; }

    [Description("The seal that the standby's data must match in a switchover.")]
    public string? Seal { get; set; }

    [Description("Name of the member that starts on the prepared or the old volume.")]
    public string? Member { get; set; }

    [Description("ID of the restored cluster, once that serves.")]
    public string? NewClusterId { get; set; }

    [Description("Name of the surviving member that the cluster is rebuilt from.")]
    public string? Survivor { get; set; }

    [Description("Name of the KvSnapshot that the cluster is rebuilt from.")]
    public string? Snapshot { get; set; }

    [Description(
        "Number of the first member created after the recovery started. Members with lower numbers existed before " +
        "it.")]
    public int? FirstMember { get; set; }

    [Description("Time when the recovery started.")]
    public DateTime? StartedAt { get; set; }
}

public sealed class KvPastRecoveryStatus : ApiModel
{
    [Description("What requested the recovery, as kvr/NAME.")]
    public string? Request { get; set; }

    [Description("UID of the KvRestore.")]
    public string? RestoreUid { get; set; }

    [Description("The revision with which the restored cluster begins, if the members' image can set it.")]
    public long? NewRevision { get; set; }

    [Description("Sequence number of the recovery. The cluster's first recovery is 1.")]
    public int? Number { get; set; }

    [Description("True if the cluster's data was replaced.")]
    public bool? Restored { get; set; }

    [Description("Result of the recovery.")]
    public string? Outcome { get; set; }

    [Description("Time when the recovery started.")]
    public DateTime? StartedAt { get; set; }

    [Description("Time when the recovery ended.")]
    public DateTime? EndedAt { get; set; }
}
