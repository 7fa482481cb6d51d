using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Adopts a running etcd cluster. The operator's members join it in the usual way. The original members are
/// untouched until the spec allows their removal and all new members are healthy; then they are removed one at a time.
/// </summary>
public static class AdoptionRules
{
    private const int LeaderMovesMax = 3;

    /// <summary>Runs before the rule that waits for quorum, so that an unreachable etcd cluster is reported as the
    /// cause.</summary>
    public static ClusterAction? ReportSource(PlanContext context) =>
        context is { IsAdopting: true, HasFormed: true, Quorum.Holds: false } ? ProblemOf(context) : null;

    /// <summary>Waits until the adopted cluster is healthy. Runs after repair and before any scaling.</summary>
    public static ClusterAction? AwaitSource(PlanContext context)
    {
        if (!context.IsAdopting || !context.HasFormed)
            return null;

        // Original members that are about to be removed need not respond.
        bool isLeaving = IsComplete(context) && context.Desired.IsAdoptionFinal;
        bool isWrong = context.Observed.Source?.BlockReason
            is BlockReason.EtcdIsAnother or BlockReason.EtcdUnsupported or BlockReason.EtcdMismatch;
        if (isWrong || !isLeaving)
            return ProblemOf(context) ?? SilentOther(context, isLeaving);
        return null;
    }

    /// <summary>Moves leadership to a managed member, then removes the original members one at a time, unhealthy ones
    /// first.</summary>
    public static ClusterAction? Finalize(PlanContext context)
    {
        if (!context.IsAdopting)
            return null;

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

    /// <summary>Records the etcd cluster's ID instead of bootstrapping a new cluster.</summary>
    internal static ClusterAction Begin(PlanContext context) =>
        (ClusterAction?)ProblemOf(context) ?? (context.Observed.Source is { ClusterId: not 0 } source
            ? new ClusterAction.RecordClusterId(
                source.ClusterId, "The etcd cluster is reachable. Starting to adopt it.")
            : context.Wait("the etcd cluster to respond"));

    /// <summary>Whether all of the operator's members are voters.</summary>
    private static bool IsComplete(PlanContext context) =>
        context.StayingCount == context.Desired.Replicas && context.Ready.Count() == context.Desired.Replicas;

    private static ClusterAction.Blocked? ProblemOf(PlanContext context) =>
        context.Observed.Source is { BlockReason: { } reason, Problem: var problem }
            ? new ClusterAction.Blocked(reason, problem)
            : null;

    private static ClusterAction.Blocked? SilentOther(PlanContext context, bool isLeaving) =>
        !isLeaving
            && context.Others.FirstOrDefault(entry => !entry.IsLearner && !context.IsHealthy(entry)) is { } silent
            ? new ClusterAction.Blocked(
                BlockReason.EtcdUnreachable,
                $"The etcd member {silent.PublishedName} ({silent.Member.TrimStart('~')}) is unhealthy, or the " +
                "operator cannot reach it. Repair the member, or add its client URL to " +
                "spec.bootstrap.fromEtcd.endpoints.")
            : null;

    /// <summary>Transfers leadership first, because removing the leader would stall the cluster until an election.
    /// </summary>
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
