using k8s.Models;
using Kv.Operator.Objects;
using Kv.Operator.Planning;

namespace Kv.Operator.Reporting;

/// <summary>Adapts a cluster's conditions to kstatus, the rules by which Helm 4 and Flux wait for an object. They fail
/// if Stalled is true, and wait while Ready is false or unknown.</summary>
internal static class DeploymentTools
{
    public static IEnumerable<V1Condition> Adapt(
        IReadOnlyList<V1Condition> conditions, Step step, IList<V1Condition>? before, DateTimeOffset now)
    {
        // A paused cluster is not ready, but waiting for it would time out, and the rollback would end the pause.
        if (step.Desired is { IsPaused: true, IsDeleting: false })
            return conditions.Where(each => each.Type != "Ready");

        // A stall makes these tools roll back or uninstall, so only a fault of the spec counts as one.
        if (step.Action is not ClusterAction.Blocked
            {
                Obstacle: Obstacle.InvalidSpec or Obstacle.UnsupportedVersion,
            } blocked)
        {
            return conditions;
        }

        (string, string, string) stall = ("True", blocked.Obstacle.ToString(), blocked.Why);
        return conditions.Append(
            StatusWriter.Condition(before, "Stalled", stall, now.UtcDateTime, conditions[0].ObservedGeneration));
    }
}
