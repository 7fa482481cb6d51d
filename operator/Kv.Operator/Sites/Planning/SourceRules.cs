using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Sites.Planning;

/// <summary>The rules that take a source cluster out of service once a promoted standby has replaced it. The source is
/// sealed against writes, its archiver adds the last writes to the archive, and then the source hibernates. If the spec
/// asks for it, the source then becomes a standby itself. No volume is deleted.</summary>
public static class SourceRules
{
    /// <summary>How long a source cluster that its standby has replaced waits for its archiver to add the last writes
    /// to the archive. The wait is limited because the source answers reads with outdated data until its members stop.
    /// </summary>
    private static readonly TimeSpan LastWritesMax = TimeSpan.FromMinutes(2);

    /// <summary>Returns the action that turns a cluster into a standby. The result is null unless the spec asks for
    /// that and the cluster's members have stopped.</summary>
    public static ClusterAction? BecomeStandby(PlanContext context) =>
        context is { Desired.BecomesStandby: true, Observed.Record.Hibernation.Step: HibernationStep.Asleep }
            ? new ClusterAction.BecomeStandby(
                context.NextRecoveryNumber, "The cluster becomes a standby. The volumes of its members are kept.")
            : null;

    /// <summary>Reports that the cluster is blocked because a standby at another site has replaced it, or because it is
    /// sealed so that such a standby can take over. Returns null if neither is the case.</summary>
    public static ClusterAction? Report(PlanContext context)
    {
        // In the pass in which the cluster becomes a standby, the notice and the seal are already those of its past.
        if (context is { Desired.BecomesStandby: true, Observed.Record.ClusterId: 0 })
            return null;
        if (context.Desired.SourceNotice is not null)
            return new ClusterAction.Blocked(BlockReason.Replaced, DescribeReplaced(context));
        return context.Desired.Seal is { } seal
            ? new ClusterAction.Blocked(
                BlockReason.Sealed,
                $"The cluster has the seal {seal}, and accepts no changes. Run the plugin's switchover again to " +
                "finish it, or with --call-off to call it off.")
            : null;
    }

    /// <summary>Keeps a source cluster that its standby has replaced running until its archiver has added the last
    /// writes to the archive. If the standby was promoted by force, only the source has those writes, and in the
    /// archive a person can read them without starting a member.</summary>
    /// <returns>An action that waits; null if this rule does not keep the members from stopping.</returns>
    internal static ClusterAction? AwaitLastWrites(PlanContext context)
    {
        if (context.Desired is not { StopsItself: true, SourceNotice: { } notice })
            return null;

        // Waiting for a quorum does no harm, because a cluster without a quorum serves no client. The members may only
        // be starting up, together with their whole site.
        if (!context.Quorum.Holds || context.LeaderAnswer is not { } leader)
            return context.Desired.BecomesStandby ? null : context.Wait("a quorum, to archive the last writes");

        // The last writes are archived once a seal stops further writes, and the archive has the leader's revision.
        bool isArchived = Seals.IsId(leader.Seal) && notice.ArchivedRevision >= leader.Revision;
        DateTimeOffset servingSince = context.Members.Min(member => member.Pod?.ReadySince) ?? context.Now;
        bool isLate = context.Now - notice.SeenAt >= LastWritesMax && context.Now - servingSince >= LastWritesMax;
        return isArchived || isLate ? null : context.Wait("the archiver to store the last writes");
    }

    /// <summary>Returns the status message of a cluster that a standby at another site has replaced. The message says
    /// whether the cluster can still take writes, and how to make it a standby of the other site.</summary>
    private static string DescribeReplaced(PlanContext context)
    {
        string wayBack = "To make it a standby of the other site, run kubectl kv standby there, or give it " +
            $"spec.standby with setAside: \"{context.Observed.Record.ClusterId:x}\".";
        if (context.Observed.Record.Hibernation is { ExplainsSilence: true })
            return $"A standby has replaced this cluster, so it has stopped. {wayBack}";
        string state = context switch
        {
            { Desired.Seal: not null } => "is sealed",
            { Quorum.Holds: true } => "still takes writes",
            _ => "may take writes again",
        };
        return $"A standby has replaced this cluster, which {state}. Keep clients away. {wayBack}";
    }
}
