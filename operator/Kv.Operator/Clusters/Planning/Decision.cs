using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Rules;

namespace Kv.Operator.Clusters.Planning;

/// <summary>The action that <see cref="ClusterPlan"/> has chosen, and the rule that has returned it.</summary>
public sealed record Decision(PlanRule Rule, ClusterAction Action)
{
    /// <summary>The actions that the rules still want although the API server has refused them, in the order of the
    /// rules. The chosen action is one of them if it is a retry.</summary>
    public IReadOnlyList<RefusedAction> Refusals { get; init; } = [];

    /// <summary>The problem that a later rule reports if the chosen action is a retry; null if there is none. The
    /// status lists that problem too, so that a refusal hides no other problem.</summary>
    public ClusterAction.Blocked? LaterProblem { get; init; }
}
