using k8s.Models;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Clusters.Observing.Nodes;

/// <summary>Adds the inputs of the placement rules to an observation. Nodes are listed only if too many voters share a
/// node or zone.</summary>
internal static class PlacementReader
{
    private static readonly TimeSpan Fresh = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Stale = TimeSpan.FromMinutes(10);

    public static async Task<ObservedCluster> AddAsync(
        ClusterLayout layout,
        PlanContext context,
        IEnumerable<V1Pod> pods,
        SchedulableNodes nodes,
        CancellationToken cancellationToken)
    {
        ObservedCluster observed = context.Observed;
        bool isInQuestion = context.Desired is { SpreadsOverNodes: true } or { SpreadsOverZones: true } &&
            FaultTolerance.IsCrowded(FaultTolerance.Of(context, layout.Cluster.Status));

        // A running pod also has the selectors and tolerations that admission adds.
        V1Pod? sample = pods.FirstOrDefault(pod =>
            context.Ready.Any(member => member.Name == pod.Name() && member.IsUpdated));
        if (!isInQuestion || sample is null)
            return observed;

        V1Condition? reported = FaultTolerance.ConditionOf(layout.Cluster.Status);
        TimeSpan ageMax = context.Desired.Times.MoveAfter < Stale ? context.Desired.Times.MoveAfter + Fresh : Stale;
        observed = observed with
        {
            AtRiskSince = reported?.Status == "False" ? ObservedStateReader.TimeOf(reported.LastTransitionTime) : null,
            UsableNodes = await nodes.ForAsync(sample.Spec, ageMax, cancellationToken),
        };

        // A stale node list is good enough for deciding not to move. Before a move it is refreshed, because a failed
        // move is not retried for hours.
        (_, ClusterAction next) = ClusterPlan.Explain(context.Desired, observed);
        return next is ClusterAction.EnterPhase { Cause: ReplacementCause.Placement }
            ? observed with { UsableNodes = await nodes.ForAsync(sample.Spec, Fresh, cancellationToken) }
            : observed;
    }
}
