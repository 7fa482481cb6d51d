using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.StatusPage;

/// <summary>The overall state of a cluster, most urgent first.</summary>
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
    public static ClusterState Of(V1KvCluster cluster)
    {
        if (cluster.Status?.Conditions is not { Count: > 0 })
            return ClusterState.New;
        bool isExpected = ConditionOf(cluster, "Available")?.Reason is "Forming" or "Hibernated" or "Standby";
        return cluster switch
        {
            { Metadata.DeletionTimestamp: not null } => ClusterState.Working,
            _ when Says(cluster, "Available", "False") && !isExpected => ClusterState.Down,
            _ when ConditionOf(cluster, "Degraded")?.Reason == "StoreFull" => ClusterState.Full,
            _ when Says(cluster, "SpecValid", "False") => ClusterState.Invalid,
            _ when Says(cluster, "Degraded", "True") => ClusterState.Degraded,
            _ when Says(cluster, "Paused", "True") => ClusterState.Paused,
            _ when Says(cluster, "Hibernated", "True") => ClusterState.Hibernated,
            { Status.Phase: "Standby" } => UnmetOf(cluster) is null ? ClusterState.Standby : ClusterState.Degraded,
            _ when Says(cluster, "Ready", "True") => ClusterState.Healthy,
            _ => ClusterState.Working,
        };
    }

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

    /// <summary>The CSS class.</summary>
    public static string LookOf(ClusterState state) => state.ToString().ToLowerInvariant();

    /// <summary>The condition that explains a bad state; null for any other state.</summary>
    public static V1Condition? CauseOf(V1KvCluster cluster) => Of(cluster) switch
    {
        ClusterState.Down => ConditionOf(cluster, "Available"),
        ClusterState.Invalid => ConditionOf(cluster, "SpecValid"),
        ClusterState.Full or ClusterState.Degraded => UnmetOf(cluster) ?? ConditionOf(cluster, "Degraded"),
        _ => null,
    };

    public static V1Condition? ConditionOf(V1KvCluster cluster, string type) =>
        cluster.Status?.Conditions?.FirstOrDefault(condition => condition.Type == type);

    private static V1Condition? UnmetOf(V1KvCluster standby) => standby.Status.Conditions?
        .FirstOrDefault(condition => condition is { Type: "Following" or "Promotable", Status: "False" });

    private static bool Says(V1KvCluster cluster, string type, string status) =>
        ConditionOf(cluster, type)?.Status == status;
}
