using k8s.Models;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Adapts a cluster's conditions to kstatus, the rules by which Helm 4 and Flux wait for an object. They fail
/// if Stalled is true, and wait while Ready is false or unknown.</summary>
internal static class KstatusConditions
{
    public static IEnumerable<V1Condition> Adapt(
        IReadOnlyList<V1Condition> conditions, Step step, IList<V1Condition>? before, DateTimeOffset now)
    {
        // Omit Ready for a paused cluster. These tools would wait for it until they time out, and their rollback would
        // unpause the cluster.
        if (step.Desired is { IsPaused: true, IsDeleting: false })
            return conditions.Where(each => each.Type != "Ready");

        // Stalled=True makes these tools roll back or uninstall the release. It is therefore set only for an invalid
        // spec or an unsupported version, and never for a runtime failure.
        if (step.Action is not ClusterAction.Blocked
            {
                BlockReason: BlockReason.InvalidSpec or BlockReason.UnsupportedVersion,
            } blocked)
        {
            return conditions;
        }

        var stall = Assessment.True(blocked.BlockReason.ToString(), blocked.Why);
        return conditions.Append(
            StatusWriter.Condition(before, "Stalled", stall, now.UtcDateTime, conditions[0].ObservedGeneration));
    }
}
