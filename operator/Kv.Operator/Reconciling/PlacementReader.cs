using k8s.Models;
using Kv.Operator.Objects;
using Kv.Operator.Planning;
using Kv.Operator.Planning.Rules;

namespace Kv.Operator.Reconciling;

/// <summary>Adds what the placement rules need to an observation. Nodes are listed only for a crowded cluster.
/// </summary>
internal static class PlacementReader
{
    private static readonly TimeSpan Fresh = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Stale = TimeSpan.FromMinutes(10);

    public static async Task<ObservedCluster> AddAsync(
        ClusterLayout layout,
        PlanContext scene,
        IEnumerable<V1Pod> pods,
        SchedulableNodes nodes,
        CancellationToken stop)
    {
        ObservedCluster found = scene.Observed;
        bool isInQuestion = scene.Desired is { SpreadsOverNodes: true } or { SpreadsOverZones: true } &&
            FaultTolerance.Of(scene, layout.Cluster.Status) is { IsCrowded: true };

        // A running pod also has the selectors and tolerations that admission adds.
        V1Pod? sample = pods.FirstOrDefault(pod =>
            scene.Ready.Any(member => member.Name == pod.Name() && member.IsUpdated));
        if (!isInQuestion || sample is null)
            return found;

        V1Condition? reported = FaultTolerance.ConditionOf(layout.Cluster.Status);
        TimeSpan ageMax = scene.Desired.Times.MoveAfter < Stale ? scene.Desired.Times.MoveAfter + Fresh : Stale;
        found = found with
        {
            AtRiskSince = reported?.Status == "False" ? ObservedStateReader.TimeOf(reported.LastTransitionTime) : null,
            UsableNodes = await nodes.ForAsync(sample.Spec, ageMax, stop),
        };

        // An old list is good enough to do nothing, but a move that fails is not retried for hours.
        (_, ClusterAction next) = ClusterPlan.Explain(scene.Desired, found);
        return next is ClusterAction.EnterPhase { Cause: ReplacementCause.Placement }
            ? found with { UsableNodes = await nodes.ForAsync(sample.Spec, Fresh, stop) }
            : found;
    }
}
