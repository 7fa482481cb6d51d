using Kv.Operator.Api;
using static Kv.Operator.Problems.AdviceText;

namespace Kv.Operator.Problems;

/// <summary>The kinds of problems and notes that follow from other parts of the status. Every write of the status drops
/// the entries with these reasons and derives them again, so no other code may list one of them.</summary>
internal static class DerivedKinds
{
    private const string Now = Urgencies.Now;
    private const string Today = Urgencies.Today;
    private const string Soon = Urgencies.Soon;
    private const string None = Urgencies.None;

    private static readonly List<ProblemKind> Kinds = [];

    private static readonly AdviceText StandbyRunbook = Runbook("KvClusterStandbyNotReady");
    private static readonly AdviceText Permissions = Link("Permissions", "backup/destinations.md#permissions");
    private static readonly AdviceText Destinations = Link("Destinations", "backup/destinations.md");
    private static readonly AdviceText Damage = Link("Damaged data", "operate/damage.md");

    private static readonly AdviceText FollowAgain =
        $"Do not promote this standby, because its source goes on without it. Make the standby follow again with " +
        $"{Code("kubectl kv standby")}. If the source is in another Kubernetes cluster, name the source's context " +
        $"with {Code("--context")} and the standby's with {Code("--to-context")}.";

    public static IReadOnlyList<ProblemKind> All => Kinds;

    // The members and their volumes.
    public static ProblemKind FileDamaged { get; } = Add(
        nameof(FileDamaged), Now,
        $"Take a snapshot now. Then delete the PVC of the damaged member, which serves until it is replaced.", Damage);

    public static ProblemKind MemberRepaired { get; } = Add(
        nameof(MemberRepaired), Soon,
        $"Read the member's log, and check its disk and its node's memory. This entry stays for a day.", Damage);

    public static ProblemKind MemberUnreachable { get; } = Add(
        nameof(MemberUnreachable), Today,
        $"If the member's node runs, check the NetworkPolicies, DNS and certificates.",
        Link("Failed connections", "security.md#failed-connections"));

    public static ProblemKind VolumeLost { get; } = Add(
        nameof(VolumeLost), Today,
        $"Check the members' PVCs. The operator replaces a member that has lost its volume.",
        Link("Repair", "operate/repair.md"));

    public static ProblemKind VolumeNotGrowing { get; } = Add(
        nameof(VolumeNotGrowing), Soon,
        $"Read the events of the members' PVCs, and check that the storage has room.",
        Link("Volumes and memory", "operate/volumes-and-memory.md"));

    public static ProblemKind LowSpace { get; } = Add(
        Reasons.LowSpace, Soon,
        $"Expand the volumes, or run {Code("kubectl kv top NAME")} and delete keys.",
        Link("The store is full", "operate/full-store.md"));

    public static ProblemKind LowMemory { get; } = Add(
        Reasons.LowMemory, Soon,
        $"Raise the memory that the message names, or run {Code("kubectl kv top NAME")} and delete keys.",
        Link("Set memory", "operate/volumes-and-memory.md#set-memory"));

    public static ProblemKind QuorumInOnePlace { get; } = Add(
        nameof(QuorumInOnePlace), Soon,
        $"Add nodes or zones, and spread the members with {Code("spec.scheduling")}. To accept the risk, set its " +
        $"{Code("nodeSpread")} or {Code("zoneSpread")} to Off.",
        Runbook("KvClusterQuorumInOnePlace"));

    public static ProblemKind LeaderMisplaced { get; } = Add(
        nameof(LeaderMisplaced), Soon,
        $"Check {Code("spec.preferredLeaderZones")} and the members there.",
        Link("Prefer a leader", "operate/scale-and-place.md#a-preferred-leader"));

    public static ProblemKind Paused { get; } = Add(
        nameof(Paused), Soon,
        $"The operator repairs nothing until you set {Code("spec.paused")} to false.",
        Runbook("KvClusterPausedTooLong"));

    public static ProblemKind DeletionUnprotected { get; } = Add(
        nameof(DeletionUnprotected), Soon,
        $"Install the operator's chart with {Code("deletionProtection: true")}. If your Kubernetes or your rights " +
        $"do not allow that, turn {Code("spec.deletionProtection")} off.",
        Link("Deletion protection", "operate/pause-and-delete.md#protect-a-cluster-from-deletion"));

    // Certificates and users.
    public static ProblemKind CertificateExpired { get; } = Add(
        nameof(CertificateExpired), Now,
        $"Renew the certificate at its issuer. The operator renews its own certificates unless the cluster is paused.",
        Runbook("KvClusterCertificateExpiring"));

    public static ProblemKind AuthorityLost { get; } = Add(
        nameof(AuthorityLost), Today,
        $"Give clients their new certificates, and the new CA.",
        Link("If the CA's Secret is deleted", "security.md#if-the-cas-secret-is-deleted"));

    public static ProblemKind AuthenticationOff { get; } = Add(
        nameof(AuthenticationOff), Now,
        $"Follow the message, or correct {Code("spec.auth")}.",
        Link("Turn authentication on", "security/users.md#turn-authentication-on-and-off"));

    public static ProblemKind UsersNotApplied { get; } = Add(
        nameof(UsersNotApplied), Today,
        $"Follow the message. Until then, a change of the users or a revocation may not take effect.",
        Link("Users and roles", "security/users.md#users-and-roles"));

    // Snapshots and the archive.
    public static ProblemKind SecretMissing { get; } = Add(
        Reasons.SecretMissing, Today,
        $"Create or complete the Secret that the message names, or correct its name in the spec.", Destinations);

    public static ProblemKind ClaimMissing { get; } = Add(
        Reasons.ClaimMissing, Today,
        $"Create the PVC that the message names, or correct its name in the spec.", Destinations);

    public static ProblemKind InvalidSchedule { get; } = Add(
        Reasons.InvalidSchedule, Today,
        $"Correct the value in {Code("spec.snapshots")} that the message quotes.",
        Link("Snapshots", "backup/snapshots.md"));

    public static ProblemKind DestinationUnusable { get; } = Add(
        nameof(DestinationUnusable), Today,
        $"Snapshots fail until you correct the destination in {Code("spec.snapshots")}, or the cause that the " +
        $"message names.",
        Permissions);

    public static ProblemKind CopyDestinationUnusable { get; } = Add(
        nameof(CopyDestinationUnusable), Today,
        $"Correct {Code("spec.snapshots.copyTo")}, or its rights.", Permissions);

    public static ProblemKind BackupMissing { get; } = Add(
        nameof(BackupMissing), Today,
        $"Run {Code("kubectl kv backups NAME")}, and correct the cause.", Runbook("KvClusterBackupMissing"));

    public static ProblemKind CopyMissing { get; } = Add(
        nameof(CopyMissing), Today, BackupMissing.Steps,
        Link("Copy to a second destination", "backup/destinations.md#copy-to-a-second-destination"));

    public static ProblemKind ImportFailed { get; } = Add(
        nameof(ImportFailed), Soon,
        $"Correct the cause that the message names. The operator retries.",
        Link("Import existing snapshots", "backup/destinations.md#import-existing-snapshots"));

    public static ProblemKind BackupKeyMissing { get; } = Add(
        nameof(BackupKeyMissing), Today,
        $"Add the missing private key to the identity Secret, on a line of its own.",
        Link("Rotate the key", "backup/destinations.md#rotate-the-key"));

    public static ProblemKind ArchiveFailing { get; } = Add(
        nameof(ArchiveFailing), Today,
        $"Follow the message, and read the log of the archiver's pod.", Runbook("KvClusterArchiveBehind"));

    public static ProblemKind RetentionStalled { get; } = Add(
        nameof(RetentionStalled), Soon,
        $"Restores still work, but the archive grows until you correct this.",
        Link("If retention makes no progress", "backup/archive.md#if-retention-makes-no-progress"));

    public static ProblemKind TrialRestoreFailed { get; } = Add(
        nameof(TrialRestoreFailed), Today,
        $"Take a snapshot now, with {Code("kubectl kv snapshot NAME")}.", Runbook("KvClusterArchiveUnverified"));

    public static ProblemKind BackupUnconfirmed { get; } = Add(
        nameof(BackupUnconfirmed), Soon,
        $"Do not rely on this backup yet. If this lasts, check the pods of the cluster's Jobs.", Destinations);

    // A standby.
    public static ProblemKind SourceSilent { get; } = Add(
        Reasons.SourceSilent, Now,
        $"Check the source and its archiver. Only if the source is lost, run " +
        $"{Code("kubectl kv promote NAME --force")}.",
        Link("The source is lost", "backup/two-sites/source-lost.md"));

    public static ProblemKind SourceRestored { get; } = Add(Reasons.SourceRestored, Today, FollowAgain, StandbyRunbook);

    public static ProblemKind SourceRebuilt { get; } = Add(Reasons.SourceRebuilt, Today, FollowAgain, StandbyRunbook);

    public static ProblemKind Gap { get; } = Add(nameof(StandbyState.Gap), Today, FollowAgain, StandbyRunbook);

    public static ProblemKind SourceReplaced { get; } = Add(
        Reasons.SourceReplaced, Today,
        $"Do not promote this standby, because another site has taken over, and both would take writes. Make the " +
        $"standby follow the cluster that serves now with {Code("kubectl kv standby")}.",
        StandbyRunbook);

    public static ProblemKind OtherCluster { get; } = Add(
        Reasons.OtherCluster, Today,
        $"Run {Code("kubectl kv status")} at the source. If the source began empty, restore its data first, as " +
        $"its status advises. Then make the standby follow it with {Code("kubectl kv standby")}.",
        StandbyRunbook);

    public static ProblemKind NotFollowing { get; } = Add(
        nameof(NotFollowing), Today, $"Follow the message, and read the log of the standby's pod.", StandbyRunbook);

    public static ProblemKind NotPromotable { get; } = Add(
        nameof(NotPromotable), Today, $"Correct this now, before you need the standby.", StandbyRunbook);

    public static ProblemKind PromotionAtRisk { get; } = Add(
        nameof(PromotionAtRisk), Soon, $"A promotion would work, but correct this first if you can.", StandbyRunbook);

    public static ProblemKind SourceNotNotified { get; } = Add(
        nameof(SourceNotNotified), Today,
        $"The old source does not stop by itself, so hibernate it. Allow writing below {Code("replaced/")} in " +
        $"its archive, or remove {Code("spec.standby")}.",
        Link("the mark", "reference/two-sites.md#the-mark"));

    // Notes on what the cluster's owner may have chosen.
    public static ProblemKind TooFewMembers { get; } = Add(
        Reasons.TooFewMembers, None,
        $"Run at least three members.", Link("Place members", "operate/scale-and-place.md#place-members"));

    public static ProblemKind NotSpread { get; } = Add(
        nameof(NotSpread), None,
        $"Add nodes or zones, and spread the members with {Code("spec.scheduling")}.",
        Runbook("KvClusterMembersInOneZone"));

    public static ProblemKind Open { get; } = Add(
        nameof(Open), None,
        $"Follow the steps in the message. They close the port without losing a client.",
        Link("Open clusters", "security.md#open-clusters"));

    public static ProblemKind ForeignBackups { get; } = Add(
        nameof(ForeignBackups), None,
        $"If this cluster should have their data, restore one of them.",
        Link("Snapshots of an earlier cluster", "backup/snapshots.md#snapshots-of-an-earlier-cluster"));

    public static ProblemKind? Find(string reason) => Kinds.Find(kind => kind.Reason == reason);

    private static ProblemKind Add(string reason, string urgency, AdviceText steps, AdviceText reading)
    {
        Kinds.Add(new ProblemKind(reason, urgency, steps, reading));
        return Kinds[^1];
    }
}
