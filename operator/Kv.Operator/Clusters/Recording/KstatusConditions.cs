using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Adapts a cluster's conditions to kstatus, the convention by which Helm 4 and Flux wait for an object. These
/// tools fail if the condition Stalled is true, and wait while the condition Ready is false or unknown.</summary>
internal static class KstatusConditions
{
    /// <summary>Returns a cluster's new conditions, adjusted for Helm and Flux, which wait for Ready and fail on
    /// Stalled. A paused cluster loses the condition Ready, and a cluster whose spec cannot be carried out gets the
    /// condition Stalled.</summary>
    /// <param name="before">The conditions that the status has now, from which Stalled keeps its transition
    /// time.</param>
    public static IEnumerable<V1Condition> Adapt(
        IReadOnlyList<V1Condition> conditions, Step step, IList<V1Condition>? before, DateTimeOffset now)
    {
        // A paused cluster gets no condition Ready. Helm and Flux would otherwise wait for the cluster until they time
        // out, and their rollback would then unpause the cluster.
        if (step.Desired is { IsPaused: true, IsDeleting: false })
            return conditions.Where(each => each.Type != ConditionTypes.Ready);

        // The condition Stalled makes Helm and Flux roll back or uninstall the release. The condition is therefore set
        // only for an invalid spec or an unsupported version, and never for a failure of the running cluster.
        var blocked = step.Action as ClusterAction.Blocked;
        if (blocked?.BlockReason is not (BlockReason.InvalidSpec or BlockReason.UnsupportedVersion))
            return conditions;

        var stall = Assessment.True(blocked.BlockReason.ToString(), blocked.Why);
        return conditions.Append(
            StatusWriter.Condition(
                before, ConditionTypes.Stalled, stall, now.UtcDateTime, conditions[0].ObservedGeneration));
    }
}
