using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Requires a verified snapshot before any member changes its version. Until the snapshot is verified, the
/// desired image remains the current image, so repairs and other changes continue. A rollback to the image from before
/// the upgrade needs no snapshot.</summary>
public static class UpgradeRules
{
    /// <summary>Reports once that an upgrade goes ahead without a snapshot, because no destination for the snapshot is
    /// configured. Returns null in any other case.</summary>
    public static ClusterAction? SkipSnapshot(PlanContext context) =>
        context.Desired.Upgrade is { TakesSnapshot: true, HasDestination: false } upgrade && RecordOf(context) is null
            ? new ClusterAction.SkipSnapshot(
                upgrade.From,
                $"Upgrading to {upgrade.To} without a snapshot, because neither spec.upgrade.destination nor " +
                "spec.snapshots is set.")
            : null;

    /// <summary>Skips the snapshot before an upgrade if the quorum is lost and a member cannot run its old image. That
    /// member needs the new image, and no snapshot can be taken without a quorum. Returns null in any other
    /// case.</summary>
    public static ClusterAction? SkipForLostQuorum(PlanContext context)
    {
        MemberContext? stranded = FindStranded(context, context.Desired.Times.FailingBeforeChange);
        if (!context.HasLostQuorum || stranded is null)
            return null;
        return AwaitingSnapshot(context) is { } upgrade ? Skip(upgrade, stranded) : null;
    }

    /// <summary>Takes the snapshot before an upgrade at once, even outside the rollout window, if the new image is
    /// urgent. That is so if a member cannot run its old image. It is also so if the store is full and the API server
    /// refuses the rollout, because a larger quota or memory limit may reach the members only with the new image. The
    /// snapshot is skipped only if neither a member nor the snapshot's Job can pull the old image. Returns null if the
    /// upgrade is not urgent, if no upgrade waits for a snapshot, or if there is only waiting to do.</summary>
    public static ClusterAction? Hurry(PlanContext context)
    {
        if (AwaitingSnapshot(context) is not { } upgrade)
            return null;

        MemberContext? stranded = FindStranded(context, context.Desired.Times.ImageMissingFor);
        bool isRemedyRefused = context.Rollout.IsRefused && AlarmRules.ReportFull(context) is not null;
        if (stranded is null && !isRemedyRefused)
            return null;

        // The snapshot's Job gets a little time after the request, because an image pull may fail for only a moment.
        bool hasTried = context.Now - RecordOf(context)?.At >= context.Desired.Times.FailingBeforeChange;
        bool lacksImageToo = hasTried && context.Observed.UpgradeSnapshot is { IsOurs: true, LacksImage: true };
        if (stranded is { Pod.LacksImage: true } && lacksImageToo)
            return Skip(upgrade, stranded);
        return AdvanceSnapshot(context, upgrade) is { IsPassive: false } step ? step : null;
    }

    /// <summary>Takes the next step for the snapshot that must be verified before the members get a new version.
    /// Returns null if no upgrade waits for a snapshot, or if the snapshot has not been requested and the rollout
    /// window is still closed.</summary>
    public static ClusterAction? TakeSnapshot(PlanContext context)
    {
        if (AwaitingSnapshot(context) is not { } upgrade)
            return null;

        // The snapshot is not started before the rollout window opens, because it would be out of date by then.
        if (context.IsRolloutDeferred && RecordOf(context) is null)
            return null;
        return AdvanceSnapshot(context, upgrade);
    }

    /// <summary>The version upgrade that waits for the backup snapshot which must precede it; null if none
    /// does.</summary>
    internal static DesiredUpgrade? AwaitingSnapshot(PlanContext context)
    {
        if (context.Desired.Upgrade is not { TakesSnapshot: true, HasDestination: true } upgrade)
            return null;
        bool isSnapshotPending = RecordOf(context) is null or { Step: UpgradeSnapshotStep.Taking };
        return isSnapshotPending ? upgrade : null;
    }

    /// <summary>Returns the next step for the snapshot that must be verified before the members get a new version. The
    /// KvSnapshot is created if it is missing, and is replaced if it has an outdated destination, belongs to another
    /// upgrade, or failed some time ago. Once it is complete and verified (IsGood), the status records that the upgrade
    /// may start. Until then the result is a wait, or the snapshot's problem.</summary>
    private static ClusterAction AdvanceSnapshot(PlanContext context, DesiredUpgrade upgrade)
    {
        // The operator saves each request for a snapshot in the status before it creates the KvSnapshot.
        if (RecordOf(context) is not { } asked)
            return NewSnapshot(context, upgrade, attempt: 1);

        return context.Observed.UpgradeSnapshot switch
        {
            { HasOutdatedDestination: true, EndedAt: null } misplaced => new ClusterAction.DropSnapshot(
                asked.Name,
                misplaced.Uid,
                misplaced.Version,
                $"Recreating the snapshot {asked.Name} because its destination changed."),
            { HasOutdatedDestination: true } => context.Wait(
                $"the snapshot {asked.Name} to be deleted and recreated with the new destination"),
            null => new ClusterAction.TakeSnapshot(
                asked.Name,
                asked.Attempt,
                asked.At,
                upgrade.From,
                $"The upgrade to {upgrade.To} starts once the snapshot is verified."),
            { IsOurs: false } => NewSnapshot(context, upgrade, asked.Attempt + 1),
            { IsGood: true } => new ClusterAction.AcceptSnapshot(
                asked.Name, $"The snapshot {asked.Name} is verified. The upgrade can start."),
            { EndedAt: { } ended } when context.Now - ended >= context.Desired.Times.BetweenUpgradeSnapshots =>
                NewSnapshot(context, upgrade, asked.Attempt + 1),
            { EndedAt: not null } failed => Report(context, asked, upgrade, failed),
            { Problem.Length: > 0 } waiting => Report(context, asked, upgrade, waiting),
            _ => context.Wait($"the snapshot {asked.Name} to complete before the upgrade to {upgrade.To}"),
        };
    }

    /// <summary>Whether the upgrade is over, because all members are updated and healthy. The record of the snapshot
    /// that was taken before the upgrade can then be discarded.</summary>
    internal static bool IsOver(PlanContext context)
    {
        if (context.Desired is not { Upgrade: null, Problem: null })
            return false;
        bool hasMemberList = context.Observed.Members is not null;
        return hasMemberList && context.Ready.All(member => member is { IsUpdated: true, IsHealthy: true });
    }

    /// <summary>Returns the status entry of the backup snapshot that precedes the present upgrade, or null if there is
    /// none yet. The record is matched by the image that the upgrade starts from, so it stays valid if the target
    /// version changes halfway.</summary>
    private static UpgradeSnapshot? RecordOf(PlanContext context) =>
        context.Observed.Record.UpgradeSnapshot is { } known && known.From == context.Desired.Upgrade!.From
            ? known
            : null;

    /// <summary>Requests the KvSnapshot that precedes an upgrade. Its name consists of the cluster's name and the
    /// target version, and from the second attempt on also of the attempt's number.</summary>
    private static ClusterAction.TakeSnapshot NewSnapshot(PlanContext context, DesiredUpgrade upgrade, int attempt)
    {
        string name = $"{context.Desired.Name}-before-{upgrade.To}";
        return new ClusterAction.TakeSnapshot(
            attempt == 1 ? name : $"{name}-{attempt}",
            attempt,
            context.Now,
            upgrade.From,
            $"The upgrade to {upgrade.To} starts once the snapshot is verified.");
    }

    /// <summary>Returns a member that cannot run its old image, or null if there is none. Such a member has failed to
    /// pull that image for at least the given time, or the API server accepts its pod only with the new image.
    /// </summary>
    private static MemberContext? FindStranded(PlanContext context, TimeSpan atLeast) =>
        context.Members.FirstOrDefault(member =>
            (member.Pod is { LacksImage: true } && member.FailingFor >= atLeast) || IsBanned(context, member));

    /// <summary>Whether the API server refuses the member's pod, but would accept it with the version of the upgrade.
    /// Any other refusal is no reason to hurry or skip the snapshot, because the upgrade would not end it.</summary>
    private static bool IsBanned(PlanContext context, MemberContext member) =>
        member.PodRefusal?.CuredByVersion is { } version && version == context.Desired.Upgrade?.To;

    private static ClusterAction.SkipSnapshot Skip(DesiredUpgrade upgrade, MemberContext stranded) => new(
        upgrade.From,
        $"Upgrading to {upgrade.To} without a snapshot, because none can be taken, and {stranded.Name} " +
        (stranded.Pod is { LacksImage: true } ? "cannot pull its old image." : "may not run its old image."));

    /// <summary>Blocks the plan with the message that an upgrade is on hold, because the snapshot that must precede it
    /// has failed or cannot run. If a member needs the upgrade, or if a policy refuses the snapshot's pod, which runs
    /// the old image, the message also says how to go on without the snapshot.</summary>
    /// <param name="asked">The request for the snapshot, as saved in the status.</param>
    /// <param name="found">The observed state of the KvSnapshot.</param>
    private static ClusterAction.Blocked Report(
        PlanContext context, UpgradeSnapshot asked, DesiredUpgrade upgrade, ObservedUpgradeSnapshot found)
    {
        string wayOut = FindStranded(context, TimeSpan.Zero) is { } stranded
            ? $" To give {stranded.Name} the new image without it, set spec.upgrade.snapshotBefore to false."
            : "";
        if (wayOut.Length == 0 && RefusedAction.QuotesPolicy(found.Problem))
            wayOut = " To upgrade without the snapshot, set spec.upgrade.snapshotBefore to false.";

        return new ClusterAction.Blocked(
            BlockReason.UpgradeSnapshotFailed,
            $"The upgrade to {upgrade.To} is on hold because the snapshot {asked.Name} has not succeeded. " +
            found.Problem + wayOut);
    }
}
