using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Adopts a running etcd cluster. The operator's members join it in the usual way. The original members are
/// untouched until the spec allows their removal and all new members are healthy; then they are removed one at a time.
/// </summary>
public static class AdoptionRules
{
    private const int LeaderMovesMax = 3;

    /// <summary>Reports a problem with the etcd cluster that is being adopted, while there is no quorum. Returns null
    /// in any other case. This rule runs before the rule that waits for a quorum, so that an unreachable etcd cluster
    /// is reported as the cause.</summary>
    public static ClusterAction? ReportSource(PlanContext context) =>
        context is { IsAdopting: true, HasFormed: true, Quorum.Holds: false } ? ProblemOf(context) : null;

    /// <summary>Blocks the plan while the etcd cluster that is being adopted has a problem, and returns null otherwise.
    /// This rule runs after repairs and before any scaling.</summary>
    public static ClusterAction? AwaitSource(PlanContext context)
    {
        if (!context.IsAdopting || !context.HasFormed)
            return null;

        // The original etcd members need not respond once they are about to be removed. A wrong or unsupported etcd
        // cluster blocks the plan even then.
        bool areOriginalsLeaving = IsComplete(context) && context.Desired.IsAdoptionFinal;
        bool isWrongCluster = context.Observed.Source?.BlockReason
            is BlockReason.EtcdIsAnother or BlockReason.EtcdUnsupported or BlockReason.EtcdMismatch;
        if (areOriginalsLeaving)
            return isWrongCluster ? ProblemOf(context) : null;
        return ProblemOf(context) ?? ReportUnhealthyOriginal(context);
    }

    /// <summary>Completes the adoption of an etcd cluster: moves the leadership to one of the operator's members, and
    /// then removes the original etcd members one at a time, unhealthy ones first. Returns null if no adoption is in
    /// progress, if the spec does not allow the removal yet, or if the operator's members have not all
    /// joined.</summary>
    public static ClusterAction? Finalize(PlanContext context)
    {
        if (!context.IsAdopting)
            return null;

        // The "others" are the members that the operator does not manage, which are the original etcd members.
        MemberEntry[] others = [.. context.Others];
        if (others.Length == 0)
            return context.Ready.Any() ? new ClusterAction.EndAdoption("The adoption of etcd is complete.") : null;
        if (!context.Desired.IsAdoptionFinal || !IsComplete(context))
            return null;
        if (context.Ready.FirstOrDefault(member => !member.IsHealthy) is { } unhealthy)
            return context.Wait($"{unhealthy.Name} to become healthy before the original etcd members are removed");
        if (!context.DoViewsAgree)
            return context.Wait("all voters to agree on the member list");

        MemberEntry next = others
            .OrderBy(context.IsHealthy)
            .ThenBy(entry => entry.Id == context.LeaderId)
            .ThenBy(entry => entry.PeerUrl, StringComparer.Ordinal)
            .First();
        return (ClusterAction?)MoveLeader(context, others) ?? Remove(context, next);
    }

    /// <summary>Begins an adoption by recording the ID of the running etcd cluster, instead of bootstrapping a new
    /// cluster. Until that cluster answers without a problem, the result is a wait or the problem.</summary>
    internal static ClusterAction Begin(PlanContext context)
    {
        if (ProblemOf(context) is { } problem)
            return problem;
        if (context.Observed.Source is not { ClusterId: not 0 } source)
            return context.Wait("the etcd cluster to respond");
        return new ClusterAction.RecordClusterId(
            source.ClusterId, "The etcd cluster is reachable. Starting to adopt it.");
    }

    /// <summary>Whether exactly spec.replicas of the operator's members have joined, and no other member is
    /// joining.</summary>
    private static bool IsComplete(PlanContext context) =>
        context.StayingCount == context.Desired.Replicas && context.Ready.Count() == context.Desired.Replicas;

    /// <summary>Returns the observed problem of the etcd cluster that is being adopted, as an action that blocks the
    /// plan. Returns null if that cluster has no problem.</summary>
    private static ClusterAction.Blocked? ProblemOf(PlanContext context) =>
        context.Observed.Source is { BlockReason: { } reason, Problem: var problem }
            ? new ClusterAction.Blocked(reason, problem)
            : null;

    /// <summary>Blocks the plan if an original voter of the etcd cluster that is being adopted is unhealthy or cannot
    /// be reached. Returns null if all original voters are healthy.</summary>
    private static ClusterAction.Blocked? ReportUnhealthyOriginal(PlanContext context) =>
        context.Others.FirstOrDefault(entry => !entry.IsLearner && !context.IsHealthy(entry)) is { } silent
            ? new ClusterAction.Blocked(
                BlockReason.EtcdUnreachable,
                $"The etcd member {silent.PublishedName} ({silent.Member.TrimStart('~')}) is unhealthy, or the " +
                "operator cannot reach it. Repair the member, or add its client URL to " +
                "spec.bootstrap.fromEtcd.endpoints.")
            : null;

    /// <summary>Transfers the leadership from an original etcd member to one of the operator's members, because
    /// removing the leader would stall the cluster until an election. Returns null if no original member leads, or if
    /// the transfer has failed too often.</summary>
    /// <param name="others">The original etcd members that are still in the member list.</param>
    private static ClusterAction.MoveLeader? MoveLeader(PlanContext context, MemberEntry[] others)
    {
        MemberEntry? leader = others.FirstOrDefault(entry => entry.Id == context.LeaderId);
        if (leader is null || context.Observed.LeaderMoveFailures >= LeaderMovesMax)
            return null;

        MemberContext successor = context.Ready
            .OrderBy(member => context.LagOf(member.Answer!)).ThenBy(member => member.Record.Serial)
            .First();
        return new ClusterAction.MoveLeader(
            leader.Member, successor.Name, successor.Entry!.Id, "The current leader is about to be removed.");
    }

    /// <summary>Removes an original member of the adopted etcd cluster from the member list, or blocks the plan if that
    /// removal would cost the quorum. A learner can always be removed, because it has no vote.</summary>
    private static ClusterAction Remove(PlanContext context, MemberEntry entry) =>
        entry.IsLearner || context.Quorum.AllowsRemovalOf(context.IsHealthy(entry))
            ? new ClusterAction.Remove(
                entry.Member,
                entry.Id,
                $"All new members have joined, so the etcd member {entry.PublishedName} is no longer needed.")
            : new ClusterAction.Blocked(
                BlockReason.QuorumAtRisk,
                $"The etcd member {entry.PublishedName} cannot be removed without losing quorum. " +
                "Repair the unhealthy members first.");
}
