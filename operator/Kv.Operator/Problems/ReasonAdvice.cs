using Kv.Operator.Api;
using static Kv.Operator.Problems.AdviceText;

namespace Kv.Operator.Problems;

/// <summary>What one reason of the condition Degraded means, and what a user should do about it. The status has the
/// steps, and the tables under "Reasons" in docs/troubleshooting.md are generated from these entries.</summary>
internal sealed record ReasonAdvice(string Reason, AdviceText Meaning, AdviceText Steps)
{
    /// <summary>The reasons that concern the spec, or the objects that the spec names.</summary>
    private static readonly ReasonAdvice[] Settings =
    [
        new(
            Reasons.InvalidSpec,
            $"A field is invalid, or the API server rejects an object built from it. The " +
            $"{Link("last valid settings", "operate/changes.md#if-the-spec-is-invalid")} stay in force.",
            $"Correct the field that the message names."),
        new(
            Reasons.ForeignObject,
            $"Another object has a name that the cluster needs, or a Secret that you supply is missing or invalid.",
            $"Create or correct a Secret that the spec names. For another owner's object, delete it or choose " +
            $"another cluster name. {Bold("A PVC may hold data that you need.")}"),
        new(
            Reasons.ResumeUncertain,
            $"The operator cannot tell which existing PVCs to use.",
            $"Set {Code("spec.storage.resumeFrom")}. See " +
            $"{Link("Resume a deleted cluster", "operate/pause-and-delete.md#resume-a-deleted-cluster")} and " +
            $"{Link("Restored and copied volumes", "backup/copied-volumes.md#when-the-operator-asks")}."),
        new(
            Reasons.EarlierLife,
            $"A new cluster starts no member, because its backups have the data or the mark of an earlier cluster.",
            $"Choose one of the ways that the message offers. See " +
            $"{Link("the manual's section \"After a reinstall\"", "backup/archive.md#after-a-reinstall")}."),
        new(
            Reasons.BackupsUnreadable,
            $"A new cluster starts no member, because it cannot read its backup folders to see whether it is new.",
            $"Correct what the message names, such as the bucket, its Secret or the PVC. The operator retries."),
        new(
            Reasons.CertManagerMissing,
            $"The spec uses cert-manager, which is not installed.",
            $"Install it, or {Link("choose another issuer", "security.md#choose-an-issuer")} in {Code("spec.tls")}. " +
            $"The operator retries."),
    ];

    /// <summary>The reasons for which the store or Kubernetes denies the operator something.</summary>
    private static readonly ReasonAdvice[] Permissions =
    [
        new(
            Reasons.AccessDenied,
            $"Authentication is enabled, and the operator has no user with the {Code("root")} role. Clients are not " +
            $"affected.",
            $"Follow the message, or see {Link("Users and roles", "security/users.md#users-and-roles")}."),
        new(
            Reasons.NotAllowed,
            $"A quota, a policy, missing permissions or an unreachable webhook blocks an object.",
            $"Follow the message: change the quota or the policy, or give the spec settings that the policy allows. " +
            $"The operator retries, and meanwhile does the work that is safe without the refused object."),
    ];

    private static readonly ReasonAdvice[] Members =
    [
        new(
            Reasons.MemberDown,
            $"A voter is not serving. The message says if its node is down.",
            $"Usually nothing. The operator " +
            $"{Link("restarts it, then replaces it", "operate/repair.md#automatic-repair")}."),
        new(
            Reasons.MemberReplacing,
            $"A member has failed or lost its volume, and its replacement does not vote yet.",
            $"Usually nothing. {Code("status.message")} says " +
            $"{Link("what the replacement is waiting for", "operate/repair.md#a-place-for-the-replacement")}."),
        new(
            Reasons.PodNotStarting,
            $"The kubelet cannot start kv-node.",
            $"{Link("Fix the cause", RunbookPage("KvClusterMemberDown"))} that the message quotes. If it began with " +
            $"a change of the spec, {Link("correct or revert that", "operate/changes.md#a-rollout-has-failed")}. " +
            $"Otherwise, if the pod itself must change, delete it. The member keeps its volume."),
        new(
            Reasons.PodUnschedulable,
            $"No Kubernetes node fits the pod.",
            $"Follow the message. {Link("Check the nodes", "operate/scale-and-place.md#place-members")}, " +
            $"{Code("spec.resources")}, {Code("spec.scheduling")} and the storage class."),
        new(
            Reasons.PodImageMissing,
            $"The image cannot be pulled.",
            $"Check {Code("spec.image")} or {Code("spec.version")}, and that the " +
            $"{Link("pull secret", "start/install.md#registries")} exists in this namespace."),
        new(
            Reasons.PodCrashing,
            $"kv-node keeps exiting, for example on " +
            $"{Link("new settings", "operate/changes.md#a-rollout-has-failed")} or " +
            $"{Link("damaged data", "operate/damage.md")}.",
            $"Read the error in the message, or the log of the container that has exited."),
        new(
            Reasons.PodOutOfMemory,
            $"kv-node exceeded its memory limit.",
            $"{Link($"Raise {Code("spec.resources.limits.memory")}", "operate/full-store.md#the-memory-is-full")}."),
        new(
            Reasons.PodInitFailing,
            $"The init container that prepares the volume fails.",
            $"Fix the cause that the message quotes. See also {Code("RestoreFailed")} and {Code("RecoveryFailed")}."),
        new(
            Reasons.SidecarFailing,
            $"A sidecar keeps a member's pod out of the client Service. If no pod is ready, the urgency is " +
            $"{Code("Now")}.",
            $"Fix the cause that the message quotes, in {Link($"{Code("spec.pod")}", "operate/pods.md")} or in " +
            $"whatever injects the sidecar."),
        new(
            Reasons.QuorumAtRisk,
            $"Removing or restarting a member would break the quorum.",
            $"{Link("Fix the unhealthy members", RunbookPage("KvClusterMemberDown"))} first."),
        new(
            Reasons.QuorumLost,
            $"Too few voters are serving.",
            $"Bring back their nodes and volumes. If you cannot, " +
            $"{Link("recover the cluster", "backup/quorum-loss.md")}.")
        {
            PlainSteps =
                $"Bring back the members' nodes and volumes. If you cannot, run kubectl kv recover NAME. If their " +
                $"files are damaged, that command says how to go on.",
        },
        new(
            Reasons.Corrupt,
            $"The members' data differs. No majority shows which is right, or replacing the wrong member would " +
            $"break the quorum.",
            $"{Link("Choose the wrong member", "operate/damage.md#no-majority")}, or fix the other members first."),
        new(
            Reasons.UnexpectedMembers,
            $"The first member of a new cluster reports members that the operator did not add.",
            $"Find out what else uses that member's address before you change anything."),
    ];

    private static readonly ReasonAdvice[] Storage =
    [
        new(
            Reasons.StoreFull,
            $"Compaction and defragmentation cannot free enough space. Or a member's " +
            $"{Link("memory is full", "reference/limits.md#a-full-member")}.",
            $"{Link($"Delete keys, or raise {Code("spec.storage.quota")}", "operate/full-store.md")} and, if " +
            $"needed, {Code("spec.storage.size")}. For memory, raise the limit, or delete keys and compact.")
        {
            PlainSteps = $"Raise the limit that the message names. Or run kubectl kv top NAME, and delete keys.",
        },
        new(
            Reasons.CannotGrow,
            $"The storage class does not allow expansion.",
            $"Set the size back, or {Link("restore a snapshot", "backup/new-cluster.md")} into a cluster with " +
            $"another class."),
        new(
            Reasons.CannotShrink,
            $"{Code("spec.storage.size")} is smaller than the existing PVCs request.",
            $"Set {Code("spec.storage.size")} back to its earlier value."),
        new(
            Reasons.DataLost,
            $"No volume with the cluster's data is left.",
            $"{Link("Restore a backup", "backup/README.md")}.")
        {
            PlainSteps = $"Run kubectl kv backups NAME. Then add --snapshot or --to to kubectl kv restore NAME.",
        },
        new(
            Reasons.RestoreFailed,
            $"The snapshot is unreadable, damaged or too large for the volume, or its member cannot start.",
            $"{Link($"Correct {Code("fromSnapshot")}", "backup/disaster.md#if-that-fails")}, fix the file, PVC, " +
            $"Secret or pod that the message names, or raise {Code("spec.storage.size")}. The operator retries."),
        new(
            Reasons.RecoveryFailed,
            $"The survivor cannot copy its data, or has lost it.",
            $"Raise {Code("spec.storage.size")}, or {Link("recover from a snapshot", "backup/restore.md")}."),
    ];

    private static readonly ReasonAdvice[] Rollouts =
    [
        new(
            Reasons.RolloutStalled,
            $"New settings have failed, or the data does not fit them. The members " +
            $"{Link("keep those with which they last served", "reference/rollouts.md#if-the-new-settings-fail")}.",
            $"{Link("Correct or revert the change", "operate/changes.md#a-rollout-has-failed")}.")
        {
            PlainSteps = $"Correct or revert the change. If its cause is gone, run kubectl kv restart NAME.",
        },
        new(
            Reasons.UnsupportedVersion,
            $"The requested version is not a {Link("supported step", "operate/upgrade.md#supported-versions")}.",
            $"Follow the message, or request the version that the members run. For a newer release, " +
            $"{Link("upgrade the operator", "operate/upgrade.md#upgrade-the-operator")}."),
        new(
            Reasons.UnexpectedVersion,
            $"An image's tag, the members' versions and the cluster version do not agree.",
            $"Set the image's {Link("real version", "reference/rollouts.md#releases-and-etcd-versions")}. Search " +
            $"the leader's log for the cluster version."),
        new(
            Reasons.UpgradeSnapshotFailed,
            $"The pre-upgrade snapshot is blocked or has failed, so the members keep their version.",
            $"{Link("Fix the problem", RunbookPage("KvClusterSnapshotFailing"))} that the message describes. The " +
            $"operator retries after ten minutes, or at once if you delete the {Code("KvSnapshot")}. To skip it, " +
            $"set {Code("spec.upgrade.snapshotBefore: false")}."),
        new(
            Reasons.TlsChangeRefused,
            $"A {Link("change of TLS", "security.md#change-tls-on-a-running-cluster")} cannot go on. " +
            $"The cluster keeps serving.",
            $"Remove the cause that the message names, or revert {Code("spec.tls")}."),
        new(
            Reasons.HibernationBlocked,
            $"The snapshot before hibernation has failed, or etcd members belong to the cluster. It keeps serving.",
            $"Follow the message, or " +
            $"{Link($"remove {Code("spec.hibernated")}", "operate/pause-and-delete.md#hibernate")}."),
        new(
            Reasons.Sealed,
            $"A {Link("switchover", "backup/two-sites.md#switch-over")} has stopped all changes, or the promoted " +
            $"cluster waits for its second member.",
            $"At the source, run the plugin's switchover again, to finish it or to call it off. At the new site, " +
            $"give the second member's pod a node."),
        new(
            Reasons.Replaced,
            $"A standby has taken over. Writes to this cluster never reach it, so it " +
            $"{Link("stops by itself", "reference/two-sites.md#the-mark")} if the mark allows that.",
            $"Keep clients away, and hibernate it unless it has stopped. Then " +
            $"{Link("make this site a standby", "backup/two-sites.md#make-the-old-source-a-standby")}."),
        new(
            Reasons.MembersChanged,
            $"Something other than the operator added or removed members during a rollout.",
            $"Undo that change of members. To accept it instead, change the pod settings in the spec once more."),
    ];

    private static readonly ReasonAdvice[] MovingFromEtcd =
    [
        new(
            Reasons.EtcdUnreachable,
            $"The operator cannot reach etcd, or an etcd member is unhealthy.",
            $"Fix etcd, or correct {Code("spec.bootstrap.fromEtcd.endpoints")}."),
        new(
            Reasons.AdoptionDelayed,
            $"No member has finished joining or leaving for over a minute.",
            $"Copying a large database can take that long. Otherwise check the log of the member that the message " +
            $"names. Make sure that this member and etcd can reach each other."),
        new(
            Reasons.EtcdUntrusted,
            $"The certificates do not match, or only one side uses TLS. Nothing has been changed yet.",
            $"Correct the {Link("TLS Secrets", "migrate/from-etcd.md#if-etcd-uses-tls")}. If the message is about " +
            $"peers, recreate the {Code("KvCluster")} with or without {Code("spec.tls.peer")}."),
        new(
            Reasons.EtcdUnsupported,
            $"This etcd version is not known to be safe to join.",
            $"Bring etcd to 3.5, 3.6 or 3.7, or " +
            $"{Link("use a snapshot", "backup/new-cluster.md#restore-a-snapshot")} instead."),
        new(
            Reasons.EtcdMismatch,
            $"The spec does not fit etcd, for example its tokens or its size. Nothing has been changed yet.",
            $"Follow each entry of {Code("status.adoption.obstacles")}."),
        new(
            Reasons.EtcdIsAnother,
            $"An endpoint belongs to a different etcd cluster. The operator does not join it.",
            $"Correct {Code("spec.bootstrap.fromEtcd.endpoints")}."),
    ];

    /// <summary>All entries, grouped under the headings of their tables in docs/troubleshooting.md.</summary>
    public static IReadOnlyList<(string Heading, ReasonAdvice[] Entries)> Sections { get; } =
    [
        ("Configuration", [.. Settings, .. Permissions]),
        ("Members and quorum", Members),
        ("Storage, restore and recovery", Storage),
        ("Rollouts and upgrades", Rollouts),
        ("Moving from etcd", MovingFromEtcd),
    ];

    /// <summary>The text that the status has instead of <see cref="Steps"/>. It names commands where the manual has
    /// links, because a terminal shows no links. Null means that the status has the manual's steps.</summary>
    public AdviceText? PlainSteps { get; private init; }

    public string Urgency => Reason switch
    {
        Reasons.QuorumLost or Reasons.DataLost or Reasons.Corrupt or Reasons.StoreFull or Reasons.UnexpectedMembers or
            Reasons.Sealed or Reasons.Replaced or Reasons.ResumeUncertain or Reasons.EarlierLife or
            Reasons.BackupsUnreadable or Reasons.RestoreFailed or Reasons.RecoveryFailed => Urgencies.Now,
        Reasons.CannotGrow or Reasons.CannotShrink or Reasons.UnsupportedVersion or Reasons.HibernationBlocked or
            Reasons.AdoptionDelayed => Urgencies.Soon,
        _ => Urgencies.Today,
    };

    public static ReasonAdvice? Find(string reason) =>
        Sections.SelectMany(section => section.Entries).FirstOrDefault(each => each.Reason == reason);
}
