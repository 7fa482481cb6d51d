using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>One rule of <see cref="ClusterPlan"/>.</summary>
/// <param name="Name">Identifies the rule in tests. Users do not see it.</param>
/// <param name="Reason">The reason that the cluster's conditions give while this rule wins. It also determines the
/// cluster's phase.</param>
/// <param name="Evaluate">Returns the next action, or null if the rule does not apply.</param>
public sealed record PlanRule(string Name, ProgressReason Reason, Func<PlanContext, ClusterAction?> Evaluate)
{
    /// <summary>Whether the later rules are safe only while this rule has nothing to do. If the API server refuses the
    /// action of such a rule, no later rule runs. The refused action of any other rule gives way to the later rules.
    /// </summary>
    public bool IsBarrier { get; init; }
}
