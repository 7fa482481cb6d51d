using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.StatusPage;

/// <summary>The overall state of a cluster, as the status page shows it. The values are ordered from the most urgent to
/// the least, and the page sorts clusters in this order.</summary>
public enum ClusterState
{
    Down,
    Full,
    Degraded,
    Invalid,
    Working,
    New,
    Paused,
    Hibernated,
    Standby,
    Healthy,
}

/// <summary>Summarizes a cluster's conditions as one state.</summary>
public static class ClusterStates
{
    /// <summary>Reduces a cluster's conditions to the one state that the status page shows for it. If several states
    /// apply, the first test below wins.</summary>
    public static ClusterState Of(V1KvCluster cluster)
    {
        if (cluster.Status?.Conditions is not { Count: > 0 })
            return ClusterState.New;
        if (cluster.Metadata?.DeletionTimestamp is not null)
            return ClusterState.Working;

        bool isUnavailableOnPurpose =
            ConditionOf(cluster, ConditionTypes.Available)?.Reason is Reasons.Forming or Reasons.Hibernated
            or Reasons.Standby;
        if (HasCondition(cluster, ConditionTypes.Available, "False") && !isUnavailableOnPurpose)
            return ClusterState.Down;
        if (ConditionOf(cluster, ConditionTypes.Degraded)?.Reason == Reasons.StoreFull)
            return ClusterState.Full;
        if (HasCondition(cluster, ConditionTypes.SpecValid, "False"))
            return ClusterState.Invalid;
        if (HasCondition(cluster, ConditionTypes.Degraded, "True"))
            return ClusterState.Degraded;
        if (HasCondition(cluster, ConditionTypes.Paused, "True"))
            return ClusterState.Paused;
        if (HasCondition(cluster, ConditionTypes.Hibernated, "True"))
            return ClusterState.Hibernated;

        // A standby only replays another cluster's backups. It counts as degraded if it does not keep up, or could not
        // take over from that cluster.
        if (cluster.Status.Phase == ClusterPhases.Standby)
            return StandbyProblemOf(cluster) is null ? ClusterState.Standby : ClusterState.Degraded;
        return HasCondition(cluster, ConditionTypes.Ready, "True") ? ClusterState.Healthy : ClusterState.Working;
    }

    /// <summary>Returns the label that the status page shows for a cluster's state.</summary>
    public static string TextOf(ClusterState state) => state switch
    {
        ClusterState.Down => "No quorum",
        ClusterState.Full => "Full",
        ClusterState.Invalid => "Invalid spec",
        ClusterState.Degraded => "Degraded",
        ClusterState.Working => "In progress",
        ClusterState.New => "Not reconciled yet",
        ClusterState.Paused => "Paused",
        ClusterState.Hibernated => "Hibernated",
        ClusterState.Standby => "Standby",
        _ => "Healthy",
    };

    /// <summary>Returns the CSS class with which the page styles a cluster in this state.</summary>
    public static string LookOf(ClusterState state) => state.ToString().ToLowerInvariant();

    /// <summary>Returns the condition that explains why a cluster is down, full, degraded or invalid. Returns null if
    /// the cluster is in any other state.</summary>
    public static V1Condition? CauseOf(V1KvCluster cluster) => Of(cluster) switch
    {
        ClusterState.Down => ConditionOf(cluster, ConditionTypes.Available),
        ClusterState.Invalid => ConditionOf(cluster, ConditionTypes.SpecValid),
        ClusterState.Full or ClusterState.Degraded =>
            StandbyProblemOf(cluster) ?? ConditionOf(cluster, ConditionTypes.Degraded),
        _ => null,
    };

    public static V1Condition? ConditionOf(V1KvCluster cluster, string type) =>
        cluster.Status?.Conditions?.FirstOrDefault(condition => condition.Type == type);

    /// <summary>Returns the condition that says that a standby (a cluster that only replays the backups of a source
    /// cluster) does not keep up with its source, or could not take over from it, or null if neither is the
    /// case.</summary>
    private static V1Condition? StandbyProblemOf(V1KvCluster standby) => standby.Status.Conditions?
        .FirstOrDefault(
            condition => condition is { Type: ConditionTypes.Following or ConditionTypes.Promotable, Status: "False" });

    private static bool HasCondition(V1KvCluster cluster, string type, string status) =>
        ConditionOf(cluster, type)?.Status == status;
}
