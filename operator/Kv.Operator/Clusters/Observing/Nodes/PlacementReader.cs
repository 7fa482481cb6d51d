using k8s.Models;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Clusters.Observing.Nodes;

/// <summary>Adds to an observation what the rules need in order to move a member to a better node. The Kubernetes nodes
/// are listed only if too many voters share a node or a zone.</summary>
internal static class PlacementReader
{
    private static readonly TimeSpan AgeMaxBeforeMove = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan AgeMaxWithoutMove = TimeSpan.FromMinutes(10);

    /// <summary>If too many voters share a Kubernetes node or zone, adds to the observed state since when that is so,
    /// and which nodes would accept a member's pod. The planner needs both facts to move a member. If no move is
    /// wanted, the observed state is returned unchanged.</summary>
    public static async Task<ObservedCluster> AddAsync(
        ClusterLayout layout,
        PlanContext context,
        IEnumerable<V1Pod> pods,
        SchedulableNodes nodes,
        CancellationToken cancellationToken)
    {
        ObservedCluster observed = context.Observed;
        DesiredCluster desired = context.Desired;
        var stored = StoredFaultTolerance.Read(layout.Cluster.Status);
        bool wantsSpread = desired.SpreadsOverNodes || desired.SpreadsOverZones;
        if (!wantsSpread || !FaultTolerance.IsCrowded(FaultTolerance.Of(context, stored)))
            return observed;

        // The nodes are compared with a member's present pod and not with the spec, because that pod also has the
        // selectors and tolerations that admission webhooks add.
        V1Pod? sample = pods.FirstOrDefault(pod =>
            context.Ready.Any(member => member.Name == pod.Name() && member.IsUpdated));
        if (sample is null)
            return observed;

        // MoveAfter is how long voters must have shared a node or zone before one of them is moved. The cached list of
        // nodes may be about that old, up to a limit.
        TimeSpan ageMax = desired.Times.MoveAfter < AgeMaxWithoutMove
            ? desired.Times.MoveAfter + AgeMaxBeforeMove
            : AgeMaxWithoutMove;
        observed = observed with
        {
            AtRiskSince = stored.AtRiskSince,
            UsableNodes = await nodes.ForAsync(sample.Spec, ageMax, cancellationToken),
        };

        // An old list of nodes is good enough for the decision not to move a member. Before a move the list is read
        // again, because a move that fails is not retried for hours.
        (_, ClusterAction next) = ClusterPlan.Explain(desired, observed);
        if (next is not ClusterAction.EnterPhase { Cause: ReplacementCause.Placement })
            return observed;
        return observed with { UsableNodes = await nodes.ForAsync(sample.Spec, AgeMaxBeforeMove, cancellationToken) };
    }
}
