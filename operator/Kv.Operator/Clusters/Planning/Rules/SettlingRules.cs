using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Waits for changes that are applied outside the planner (quota, Service aliases, authentication), so that
/// the cluster is not reported as ready until they are complete.</summary>
internal static class SettlingRules
{
    public static ClusterAction? AwaitQuota(PlanContext context) =>
        context.Observed.RaisesQuota ? context.Wait("the members to get the larger quota") : null;

    public static ClusterAction? AwaitAliases(PlanContext context) =>
        context.Observed.AwaitsAliases ? context.Wait("the alias Services to lead to the new members") : null;

    public static ClusterAction? AwaitAuthentication(PlanContext context) =>
        context.Observed.AwaitedAuth is { } awaited ? context.Wait(awaited) : null;
}
