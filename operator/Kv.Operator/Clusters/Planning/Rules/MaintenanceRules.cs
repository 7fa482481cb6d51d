using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Maintenance that runs when there is nothing else to do.</summary>
public static class MaintenanceRules
{
    /// <summary>Defragments members with much unused space, one at a time and the leader last. Returns null if no
    /// member is due or a voter is unhealthy. It also returns null while a snapshot is in progress, because a
    /// defragmentation would delay or restart the snapshot.</summary>
    public static ClusterAction? Defragment(PlanContext context)
    {
        MemberContext? next = DueMember(context);
        return next is null || context.Observed.IsSnapshotRunning
            ? null
            : new ClusterAction.Defragment(next.Name, "Its unused space has reached the defragmentation threshold.");
    }

    /// <summary>The next member to defragment, ignoring running snapshots; null if none is due.</summary>
    internal static MemberContext? DueMember(PlanContext context)
    {
        long thresholdBytes = context.Desired.DefragmentFromBytes;
        if (thresholdBytes == 0 || !context.Quorum.AreAllHealthy)
            return null;

        return context.Voters
            .Where(member => IsDue(context, member))
            .Where(member => member.Answer!.StoreBytes - member.Answer.StoreInUseBytes >= thresholdBytes)
            .OrderBy(member => member.IsLeader).ThenBy(member => member.Record.Serial)
            .FirstOrDefault();
    }

    private static bool IsDue(PlanContext context, MemberContext member) =>
        member.IsHealthy && (member.Record.DefragmentedAt is not { } last ||
            context.Now - last >= context.Desired.Times.BetweenDefragmentations);
}
