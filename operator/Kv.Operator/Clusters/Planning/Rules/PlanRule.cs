using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>One rule of <see cref="ClusterPlan"/>.</summary>
/// <param name="Name">Identifies the rule in tests. Users do not see it.</param>
/// <param name="Reason">The reason that the cluster's conditions give while this rule wins. It also determines the
/// cluster's phase.</param>
/// <param name="Evaluate">Returns the next action, or null if the rule does not apply.</param>
public sealed record PlanRule(string Name, ProgressReason Reason, Func<PlanContext, ClusterAction?> Evaluate);
