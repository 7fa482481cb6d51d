using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.StatusPage;

/// <summary>The overall state of a cluster, as the status page shows it. The values are ordered from the most urgent to
/// the least, and the page sorts clusters in this order. A cluster has one of the first three states exactly if it has
/// a problem.</summary>
public enum ClusterState
{
    ActNow,
    ActToday,
    ActSoon,
    Working,
    New,
    Paused,
    Hibernated,
    Standby,
    Healthy,
}

/// <summary>Summarizes a cluster's status as one state. Only status.problems decides whether something is wrong, so
/// that the page agrees with every other view.</summary>
public static class ClusterStates
{
    /// <summary>Returns the urgency of the cluster's worst problem. Without a problem, the state says what the cluster
    /// is doing.</summary>
    public static ClusterState Of(V1KvCluster cluster)
    {
        if (cluster.Status?.Problems is { Count: > 0 } problems)
            return problems.Min(UrgencyOf);

        // An empty list proves nothing until the operator has looked for problems, which status.attention shows.
        if (cluster.Status?.Attention is null)
            return ClusterState.New;
        if (cluster.DeletionTimestamp() is not null)
            return ClusterState.Working;
        return cluster.Status.Phase switch
        {
            "Running" => ClusterState.Healthy,
            ClusterPhases.Paused => ClusterState.Paused,
            ClusterPhases.Standby => ClusterState.Standby,
            nameof(ProgressReason.Hibernated) => ClusterState.Hibernated,
            _ => ClusterState.Working,
        };
    }

    /// <summary>Returns the state that a problem gives its cluster. An unknown urgency counts as the worst.</summary>
    public static ClusterState UrgencyOf(KvProblem problem) => problem.Urgency switch
    {
        Urgencies.Soon => ClusterState.ActSoon,
        Urgencies.Today => ClusterState.ActToday,
        _ => ClusterState.ActNow,
    };

    public static bool NeedsAttention(ClusterState state) => state <= ClusterState.ActSoon;

    /// <summary>Returns the label that the status page shows for a cluster's state.</summary>
    public static string TextOf(ClusterState state) => state switch
    {
        ClusterState.ActNow => "Act now",
        ClusterState.ActToday => "Act today",
        ClusterState.ActSoon => "Act soon",
        ClusterState.Working => "In progress",
        ClusterState.New => "Not checked",
        _ => $"{state}",
    };

    /// <summary>Returns the CSS class with which the page styles a cluster in this state.</summary>
    public static string LookOf(ClusterState state) => state.ToString().ToLowerInvariant();
}
