namespace Kv.Operator.Planning.Rules;

/// <summary>Keeps a standby from forming a cluster, and reports a source that must no longer serve.</summary>
public static class SiteRules
{
    /// <summary>Only a cluster without members or their data is a standby, so no manifest can stop one that serves.
    /// It stays one until a recovery begins, so no change of its spec can promote it.</summary>
    public static ClusterAction? StandBy(PlanContext context)
    {
        IReadOnlyList<ObservedVolume> volumes = [.. context.Observed.Volumes.Where(volume => !volume.IsTerminating)];
        if (context is not { HasFormed: false, Members: [], Observed.Record.Recovery: null } ||
            !(context.Desired.IsStandby || VolumeOf(context) is not null) ||
            volumes.Any(volume => volume is { IsOurs: true, IsRetained: false }))
        {
            return null;
        }

        ObservedVolume[] left =
            [.. volumes.Where(volume => volume is { IsLeftOver: true, IsStale: false, MarkedFor: not 0 })];
        if (Array.Find(left, volume => volume.MarkedFor == context.Desired.SetAside) is { } old)
        {
            int number = volumes.Where(each => each.IsOurs && each.MarkedFor == old.MarkedFor)
                .Max(each => each.FencedBy) ?? context.NextRecoveryNumber;
            return new ClusterAction.FenceVolume(old.Member, old.Uid, number, "It is kept beside the standby.");
        }

        // They may be those of a source that was replaced, which must not accept writes again by mistake.
        if (left is [var other, ..])
        {
            return (context.Desired.ResumeFrom != 0 ? ResumeRules.Resume(context) : null) ?? new ClusterAction.Blocked(
                Obstacle.ResumeUncertain,
                "A deleted cluster of this name left volumes. To keep them and start the standby, set " +
                $"spec.standby.setAside to \"{other.MarkedFor:x}\". To serve their data again, set " +
                "spec.storage.resumeFrom to that ID instead.");
        }

        return VolumeOf(context) is null &&
            volumes.FirstOrDefault(volume => volume is { IsLeftOver: true, IsStandby: true }) is { } earlier
                ? new ClusterAction.FenceVolume(earlier.Member, earlier.Uid, 0, "It has an earlier standby's data.")
                : new ClusterAction.Nothing("The cluster is a standby, and serves no clients until it is promoted.");
    }

    public static ObservedVolume? VolumeOf(PlanContext context) => context.Observed.Volumes
        .Where(volume => volume is { IsOurs: true, IsStandby: true, IsTerminating: false })
        .MinBy(volume => volume.Member, StringComparer.Ordinal);

    public static ClusterAction? Report(PlanContext context) => context.Desired switch
    {
        { IsReplaced: true } => new ClusterAction.Blocked(
            Obstacle.Replaced,
            $"A standby has replaced this cluster{(context.Desired.Seal is null ? ", which still takes writes" : "")}" +
            ". Keep clients away, and hibernate or delete it."),
        { Seal: { } seal } => new ClusterAction.Blocked(
            Obstacle.Sealed,
            $"The cluster has the seal {seal}, and accepts no changes. Finish the switchover, or call it off."),
        _ => null,
    };
}
