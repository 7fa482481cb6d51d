using Kv.Operator.Api;
using static Kv.Plugin.Advising.AdviceText;

namespace Kv.Plugin.Advising;

/// <summary>A state of a condition that the plugin reports, and what a user should do about it. The table under
/// "Warnings and other faults" in docs/troubleshooting.md has a row for each entry with steps.</summary>
/// <param name="IsSerious">True if the problem makes the plugin exit with an error, and false for a warning.</param>
/// <param name="Steps">The advice for a reason that has no advice of its own. It is null for the conditions whose
/// reasons are all in <see cref="ReasonAdvice"/>.</param>
internal sealed record ConditionAdvice(string Type, string Status, bool IsSerious, AdviceText? Steps)
{
    private static readonly AdviceText UnknownBackup = $"Do not rely on this backup until the condition is True.";

    /// <summary>The types of the conditions that say whether the backups can be relied on.</summary>
    public static IReadOnlyList<string> BackupTypes { get; } =
    [
        ConditionTypes.BackupReady, ConditionTypes.DestinationReady, ConditionTypes.CopyDestinationReady,
        ConditionTypes.CopyReady, ConditionTypes.ArchiveReady, ConditionTypes.ArchiveVerified,
    ];

    /// <summary>All entries in the order in which the plugin reports them, which is the most urgent first.</summary>
    public static IReadOnlyList<ConditionAdvice> All { get; } =
    [
        new(ConditionTypes.Available, "False", IsSerious: true, Steps: null),
        new(ConditionTypes.Degraded, "True", IsSerious: true, Steps: null),
        new(ConditionTypes.SpecValid, "False", IsSerious: true, Steps: null),
        new(
            ConditionTypes.MemberUnreachable, "True", IsSerious: true,
            $"If the member's node runs, check the NetworkPolicies, DNS and certificates.")
        {
            Reading = $"{Link("Failed connections", "security.md#failed-connections")}",
        },
        new(
            ConditionTypes.Following, "False", IsSerious: true,
            $"Follow the message, and read the log of the standby's pod.")
        {
            Reading = $"{Runbook("KvClusterStandbyNotReady")}",
        },
        new(ConditionTypes.Promotable, "False", IsSerious: false, $"Correct this now, before you need the standby.")
        {
            Reading = $"{Runbook("KvClusterStandbyNotReady")}",
        },
        new(
            ConditionTypes.Promotable, "True", IsSerious: false,
            $"A promotion would work, but correct this first if you can.")
        {
            Reading = $"{Runbook("KvClusterStandbyNotReady")}",
        },
        new(
            ConditionTypes.SourceNotified, "False", IsSerious: false,
            $"The old source does not stop by itself, so hibernate it. Allow writing below {Code("replaced/")} in " +
            $"its archive, or remove {Code("spec.standby")}.")
        {
            Reading =
                $"{Link("Hibernate", "operate/pause-and-delete.md#hibernate")} and " +
                $"{Link("the mark", "reference/two-sites.md#the-mark")}",
        },
        new(
            ConditionTypes.AuthorityLost, "True", IsSerious: false,
            $"Give clients their new certificates, and the new CA.")
        {
            Reading = $"{Link("If the CA's Secret is deleted", "security.md#if-the-cas-secret-is-deleted")}",
        },
        new(
            ConditionTypes.StorageReady, "False", IsSerious: false,
            $"Check the members' PVCs with {Code("kubectl describe pvc")}.")
        {
            Reading =
                $"{Link("Repair", "operate/repair.md")}, because the operator replaces a member with " +
                $"{Code("VolumeLost")}",
        },
        new(ConditionTypes.StorageReady, "True", IsSerious: false, $"Follow the message.")
        {
            Reading = $"{Link("Set memory", "operate/volumes-and-memory.md#set-memory")}",
        },
        new(
            ConditionTypes.BackupReady, "False", IsSerious: false,
            $"Run {Code("kubectl kv backups NAME")}, and correct the cause.")
        {
            Reading = $"{Runbook("KvClusterBackupMissing")}",
        },
        new(
            ConditionTypes.DestinationReady, "False", IsSerious: false,
            $"Correct the destination in {Code("spec.snapshots")}, or its rights.")
        {
            Reading = $"{Link("Permissions", "backup/destinations.md#permissions")}",
        },
        new(
            ConditionTypes.CopyDestinationReady, "False", IsSerious: false,
            $"Correct {Code("spec.snapshots.copyTo")}, or its rights.")
        {
            Reading = $"{Link("Permissions", "backup/destinations.md#permissions")}",
        },
        new(ConditionTypes.CopyReady, "False", IsSerious: false, $"Run {Code("kubectl kv backups NAME")}.")
        {
            Reading = $"{Link("Copy to a second destination", "backup/destinations.md#copy-to-a-second-destination")}",
        },
        new(ConditionTypes.ArchiveReady, "False", IsSerious: false, $"Read the log of the archiver's pod.")
        {
            Reading = $"{Runbook("KvClusterArchiveBehind")}",
        },
        new(
            ConditionTypes.ArchiveReady, "True", IsSerious: false,
            $"Restores still work, but the archive grows until you correct this.")
        {
            Reading =
                $"{Link("If retention makes no progress", "backup/archive.md#if-retention-makes-no-progress")}, " +
                $"which explains {Code("RetentionStalled")}",
        },
        new(
            ConditionTypes.ArchiveVerified, "False", IsSerious: false,
            $"Take a snapshot now, with {Code("kubectl kv snapshot NAME")}.")
        {
            Reading = $"{Runbook("KvClusterArchiveUnverified")}",
        },
        .. BackupTypes.Select(type => new ConditionAdvice(type, "Unknown", IsSerious: false, UnknownBackup)),
        new(
            ConditionTypes.ForeignBackups, "True", IsSerious: false,
            $"If this cluster should have their data, restore one of them.")
        {
            Reading =
                $"{Link("Snapshots of an earlier cluster", "backup/snapshots.md#snapshots-of-an-earlier-cluster")}",
        },
        new(
            ConditionTypes.DeletionProtected, "False", IsSerious: false,
            $"Install the operator's chart with {Code("deletionProtection: true")}.")
        {
            Reading =
                $"{Link("Deletion protection", "operate/pause-and-delete.md#protect-a-cluster-from-deletion")}, " +
                $"which needs Kubernetes 1.30 or later",
        },
        new(
            ConditionTypes.Paused, "True", IsSerious: false,
            $"The operator repairs nothing until you set {Code("spec.paused")} to false.")
        {
            Reading = $"{Runbook("KvClusterPausedTooLong")}",
        },
        new(
            ConditionTypes.LeaderPreferred, "False", IsSerious: false,
            $"If this lasts, check {Code("spec.preferredLeaderZones")} and the members there.")
        {
            Reading = $"{Link("Prefer a leader", "operate/scale-and-place.md#a-preferred-leader")}",
        },
        new(
            ConditionTypes.FaultTolerant, "False", IsSerious: false,
            $"Add nodes or zones, and spread the members with {Code("spec.scheduling")}.")
        {
            Reading = $"{Runbook("KvClusterQuorumInOnePlace")}",
        },
        new(
            ConditionTypes.Open, "True", IsSerious: false,
            $"Follow the steps in the message. They close the port without losing a client.")
        {
            Reading = $"{Link("Open clusters", "security.md#open-clusters")}",
        },
    ];

    /// <summary>The links to further reading, which only the manual shows. Null means that there are none.</summary>
    public AdviceText? Reading { get; private init; }
}
