using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Sites.Planning;

/// <summary>Takes a source out of service once a standby has replaced it. It is sealed, its archiver stores the last
/// writes, and it hibernates. On request it then becomes a standby. No volume is deleted.</summary>
public static class SourceRules
{
    /// <summary>Until it stops, the source answers reads with old data, so the archiver gets only this long.</summary>
    private static readonly TimeSpan LastWritesMax = TimeSpan.FromMinutes(2);

    public static ClusterAction? BecomeStandby(PlanContext context) =>
        context is { Desired.BecomesStandby: true, Observed.Record.Hibernation.Step: HibernationStep.Asleep }
            ? new ClusterAction.BecomeStandby(
                context.NextRecoveryNumber, "The cluster becomes a standby. The volumes of its members are kept.")
            : null;

    public static ClusterAction? Report(PlanContext context)
    {
        if (context.Desired.SourceNotice is not null)
            return new ClusterAction.Blocked(BlockReason.Replaced, DescribeReplaced(context));
        return context.Desired.Seal is { } seal
            ? new ClusterAction.Blocked(
                BlockReason.Sealed,
                $"The cluster has the seal {seal}, and accepts no changes. Finish the switchover, or call it off.")
            : null;
    }

    /// <summary>After a forced promotion, only this cluster has its last writes. In the archive, a person can read them
    /// without starting a member.</summary>
    /// <returns>Null if the members may stop.</returns>
    internal static ClusterAction? AwaitLastWrites(PlanContext context)
    {
        if (context.Desired is not { StopsItself: true, SourceNotice: { } notice })
            return null;

        // Without a quorum it serves no client. Its members may only be starting, with their whole site.
        if (!context.Quorum.Holds || context.LeaderAnswer is not { } leader)
            return context.Desired.BecomesStandby ? null : context.Wait("a quorum, to archive the last writes");

        bool isArchived = Seals.IsId(leader.Seal) && notice.ArchivedRevision >= leader.Revision;
        DateTimeOffset servingSince = context.Members.Min(member => member.Pod?.ReadySince) ?? context.Now;
        bool isLate = context.Now - notice.SeenAt >= LastWritesMax && context.Now - servingSince >= LastWritesMax;
        return isArchived || isLate ? null : context.Wait("the archiver to store the last writes");
    }

    private static string DescribeReplaced(PlanContext context)
    {
        string wayBack = "To make it a standby of the other site, run kubectl kv standby there, or give it " +
            $"spec.standby with setAside: \"{context.Observed.Record.ClusterId:x}\".";
        if (context.Observed.Record.Hibernation is { ExplainsSilence: true })
            return $"A standby has replaced this cluster, so it has stopped. {wayBack}";
        string state = context.Desired.Seal is not null ? "is sealed"
            : context.Quorum.Holds ? "still takes writes"
            : "may take writes again";
        return $"A standby has replaced this cluster, which {state}. Keep clients away. {wayBack}";
    }
}
