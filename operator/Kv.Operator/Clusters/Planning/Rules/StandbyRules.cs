using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Keeps a standby from forming a cluster, and keeps the volumes of the cluster that it was before.</summary>
public static class StandbyRules
{
    private const string KeptBeside = "It is kept beside the standby.";

    /// <summary>Only a cluster without members or their data is a standby, so no manifest can stop one that serves.
    /// It stays one until a recovery begins, so no change of its spec can promote it.</summary>
    public static ClusterAction? StandBy(PlanContext context)
    {
        bool hasNoMembers = context is { HasFormed: false, Members: [], Observed.Record.Recovery: null };
        if (!hasNoMembers || !(context.Desired.IsStandby || VolumeOf(context) is not null))
            return null;

        ObservedVolume[] volumes = [.. context.Observed.Volumes.Where(volume => !volume.IsTerminating)];
        if (Array.Find(volumes, volume => volume is { IsOurs: true, IsRetained: false }) is { } ofMember)
            return SetAsideOwn(context, ofMember);
        ClusterAction? ofOldVolumes = SetAsideLeftOver(context, volumes) ?? TakeEarlierVolume(context, volumes);
        return ofOldVolumes ??
            new ClusterAction.Nothing("The cluster is a standby, and serves no clients until it is promoted.");
    }

    /// <summary>The volume onto which the standby replays.</summary>
    public static ObservedVolume? VolumeOf(PlanContext context) => VolumesOf(context).FirstOrDefault();

    /// <summary>The newest first. There are several only after the node of one has gone down.</summary>
    public static IEnumerable<ObservedVolume> VolumesOf(PlanContext context) => context.Observed.Volumes
        .Where(volume => volume is { IsOurs: true, IsStandby: true, IsTerminating: false })
        .OrderByDescending(volume => context.Desired.SerialOf(volume.Member));

    /// <summary>A standby that has lost its status must still know that it was a source once. Otherwise its next
    /// archive would continue the old one, whose mark would stop it.</summary>
    internal static ulong RecallSetAside(PlanContext context)
    {
        ulong recorded = context.Observed.Record.SetAside;
        if (recorded != 0 || context.HasFormed || !context.Desired.IsStandby)
            return recorded;

        ulong inSpec = context.Desired.SetAside;
        ObservedVolume[] own = [.. context.Observed.Volumes.Where(volume => volume.IsOurs)];
        ObservedVolume[] ofMembers = [.. own.Where(volume => !volume.IsRetained)];

        // The spec names the present members, so they have yet to be set aside.
        if (ofMembers.Any(volume => volume.MarkedFor == inSpec))
            return 0;

        // Members of another cluster come from a promotion, which followed what the spec has set aside.
        if (ofMembers.Length > 0)
            return inSpec;

        ObservedVolume? lastFenced =
            own.Where(volume => volume is { FencedBy: > 0, MarkedFor: not 0 }).MaxBy(volume => volume.FencedBy);
        return lastFenced?.MarkedFor ?? inSpec;
    }

    /// <summary>Fences the volume of a member whose cluster has been set aside.</summary>
    /// <returns>Null for any other member's volume. A later rule rebuilds the lost status from that.</returns>
    private static ClusterAction.FenceVolume? SetAsideOwn(PlanContext context, ObservedVolume volume)
    {
        ClusterRecord record = context.Observed.Record;
        bool wasGivenUp = record.SetAside != 0 && !volume.HoldsOtherThan(record.SetAside);
        return wasGivenUp && record.LastRecovery is { } last
            ? new ClusterAction.FenceVolume(volume.Member, volume.Uid, last.Number, KeptBeside)
            : null;
    }

    /// <summary>Handles the volumes of a deleted KvCluster of this name.</summary>
    private static ClusterAction? SetAsideLeftOver(PlanContext context, ObservedVolume[] volumes)
    {
        ObservedVolume[] left =
            [.. volumes.Where(volume => volume is { IsLeftOver: true, IsStale: false, MarkedFor: not 0 })];
        if (Array.Find(left, volume => volume.MarkedFor == context.Desired.SetAside) is { } old)
        {
            int number = volumes.Where(each => each.IsOurs && each.MarkedFor == old.MarkedFor)
                .Max(each => each.FencedBy) ?? context.NextRecoveryNumber;
            return new ClusterAction.FenceVolume(old.Member, old.Uid, number, KeptBeside);
        }

        // They may be those of a source that was replaced, which must not accept writes again by mistake.
        if (left is not [var other, ..])
            return null;
        return (context.Desired.ResumeFrom != 0 ? ResumeRules.Resume(context) : null) ?? new ClusterAction.Blocked(
            BlockReason.ResumeUncertain,
            "A deleted cluster of this name left volumes. To keep them and start the standby, set " +
            $"spec.standby.setAside to \"{other.MarkedFor:x}\". Only if no other site has taken over, serve their " +
            "data again by setting spec.storage.resumeFrom to that ID instead. Otherwise both sites take writes.");
    }

    private static ClusterAction.FenceVolume? TakeEarlierVolume(PlanContext context, ObservedVolume[] volumes)
    {
        ObservedVolume? earlier = volumes.Where(volume => volume is { IsLeftOver: true, IsStandby: true })
            .MaxBy(volume => context.Desired.SerialOf(volume.Member));
        return earlier is not null && VolumeOf(context) is null
            ? new ClusterAction.FenceVolume(earlier.Member, earlier.Uid, 0, "It has an earlier standby's data.")
            : null;
    }
}
