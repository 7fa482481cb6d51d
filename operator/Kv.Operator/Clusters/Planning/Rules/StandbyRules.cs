using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Keeps a standby from forming a cluster. If the standby was a serving cluster before, these rules also keep
/// the volumes of its former members.</summary>
public static class StandbyRules
{
    private const string KeptBeside = "It is kept beside the standby.";

    /// <summary>Ends the plan of a standby, after setting aside the volumes of former members. Returns null if the
    /// cluster is not a standby. Only a cluster without members or their data can be a standby, so no manifest can stop
    /// a cluster that serves. A standby stays a standby until a confirmed KvRestore begins, so no change of its spec
    /// can make it serve clients.</summary>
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

    /// <summary>Returns the volume onto which the standby replays its source's archive, or null if there is none.
    /// </summary>
    public static ObservedVolume? VolumeOf(PlanContext context) => VolumesOf(context).FirstOrDefault();

    /// <summary>Returns the standby's volumes, the newest first. A standby has several volumes only after the node of
    /// an earlier volume has gone down.</summary>
    public static IEnumerable<ObservedVolume> VolumesOf(PlanContext context) => context.Observed.Volumes
        .Where(volume => volume is { IsOurs: true, IsStandby: true, IsTerminating: false })
        .OrderByDescending(volume => context.Desired.SerialOf(volume.Member));

    /// <summary>Returns the ID that the cluster had before it became a standby, or 0 if it had none. If the status was
    /// lost, the ID is derived from the spec and the volumes. A standby must know that it once served: otherwise the
    /// next backup of its log would continue its old archive, which holds a notice that the cluster is replaced, and
    /// that notice would stop the cluster.</summary>
    internal static ulong RecallSetAside(PlanContext context)
    {
        ulong recorded = context.Observed.Record.SetAside;
        if (recorded != 0 || context.HasFormed || !context.Desired.IsStandby)
            return recorded;

        ulong inSpec = context.Desired.SetAside;
        ObservedVolume[] own = [.. context.Observed.Volumes.Where(volume => volume.IsOurs)];
        ObservedVolume[] ofMembers = [.. own.Where(volume => !volume.IsRetained)];

        // If the ID in spec.standby.setAside is that of the present members' volumes, those members have not been set
        // aside yet, so there is no ID to record.
        if (ofMembers.Any(volume => volume.MarkedFor == inSpec))
            return 0;

        // The members' volumes belong to another cluster than spec.standby.setAside names. They come from a promotion
        // of the standby, which happened after the cluster in the spec was set aside, so the spec has the right ID.
        if (ofMembers.Length > 0)
            return inSpec;

        // Only fenced volumes remain. FencedBy numbers the operations that fenced them, so the highest number belongs
        // to the cluster that served last, and MarkedFor is that cluster's ID.
        ObservedVolume? lastFenced =
            own.Where(volume => volume is { FencedBy: > 0, MarkedFor: not 0 }).MaxBy(volume => volume.FencedBy);
        return lastFenced?.MarkedFor ?? inSpec;
    }

    /// <summary>Fences the volume of a member of the cluster that this standby was before.</summary>
    /// <returns>Null if the volume belongs to any other cluster, or if the status does not record that a cluster was
    /// set aside. A later rule then rebuilds the lost status from that volume.</returns>
    private static ClusterAction.FenceVolume? SetAsideOwn(PlanContext context, ObservedVolume volume)
    {
        ClusterRecord record = context.Observed.Record;
        bool isOfFormerCluster = record.SetAside != 0 && !volume.HoldsOtherThan(record.SetAside);
        return isOfFormerCluster && record.LastRecovery is { } last
            ? new ClusterAction.FenceVolume(volume.Member, volume.Uid, last.Number, KeptBeside)
            : null;
    }

    /// <summary>Handles the volumes with data that a deleted KvCluster of this name has left. They are fenced if
    /// spec.standby.setAside names their cluster, and otherwise the user must decide. Returns null if no such volume
    /// needs an action.</summary>
    private static ClusterAction? SetAsideLeftOver(PlanContext context, ObservedVolume[] volumes)
    {
        ObservedVolume[] left =
            [.. volumes.Where(volume => volume is { IsLeftOver: true, IsStale: false, MarkedFor: not 0 })];
        if (Array.Find(left, volume => volume.MarkedFor == context.Desired.SetAside) is { } old)
        {
            // Each fenced volume carries the number of the operation that fenced it, by which a KvRestore can return to
            // it. All volumes of one cluster get the same number.
            int number = volumes.Where(each => each.IsOurs && each.MarkedFor == old.MarkedFor)
                .Max(each => each.FencedBy) ?? context.NextRecoveryNumber;
            return new ClusterAction.FenceVolume(old.Member, old.Uid, number, KeptBeside);
        }

        // Other left-over volumes are not used without the user's decision. They may belong to a cluster that another
        // site has replaced, and that cluster must not accept writes again by mistake.
        if (left is not [var other, ..])
            return null;
        return (context.Desired.ResumeFrom != 0 ? ResumeRules.Resume(context) : null) ?? new ClusterAction.Blocked(
            BlockReason.ResumeUncertain,
            "A deleted cluster of this name left volumes. To keep them and start the standby, set " +
            $"spec.standby.setAside to \"{other.MarkedFor:x}\". Only if no other site has taken over, serve their " +
            "data again by setting spec.storage.resumeFrom to that ID instead. Otherwise both sites take writes.");
    }

    /// <summary>Lets a standby continue on the newest volume that a deleted standby of the same name has left. The
    /// action makes the claim this KvCluster's, but keeps it fenced. Returns null if there is no such volume, or if the
    /// standby already has a volume.</summary>
    private static ClusterAction.FenceVolume? TakeEarlierVolume(PlanContext context, ObservedVolume[] volumes)
    {
        ObservedVolume? earlier = volumes.Where(volume => volume is { IsLeftOver: true, IsStandby: true })
            .MaxBy(volume => context.Desired.SerialOf(volume.Member));
        return earlier is not null && VolumeOf(context) is null
            ? new ClusterAction.FenceVolume(earlier.Member, earlier.Uid, 0, "It has an earlier standby's data.")
            : null;
    }
}
