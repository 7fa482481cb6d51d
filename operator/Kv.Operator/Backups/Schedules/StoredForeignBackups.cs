using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Schedules;

/// <summary>The state of the search for another cluster's snapshots in the folder of a schedule.</summary>
internal enum ForeignSearch
{
    /// <summary>The cluster needs no search, or its first search has not ended.</summary>
    NoResult,

    /// <summary>The destination has changed, and the new destination is being searched.</summary>
    Running,

    /// <summary>The search has failed, so the folder may or may not hold another cluster's snapshots.</summary>
    Failed,

    Found,
    NoneFound,
}

/// <summary>The result of the last search for another cluster's snapshots. The condition ForeignBackups is the only
/// place where the status stores that result, and this type translates the condition.</summary>
/// <param name="IsCurrent">Whether the search has ended, and was made in the schedule's present destination.</param>
/// <param name="Condition">The stored condition, which is only written back while there is no new result.</param>
internal sealed record StoredForeignBackups(ForeignSearch Result, bool IsCurrent, V1Condition? Condition)
{
    public const string ConditionType = ConditionTypes.ForeignBackups;
    public const string RunningReason = "Checking";

    public static StoredForeignBackups Read(V1KvCluster cluster)
    {
        V1Condition? condition = StoredConditions.Find(cluster.Status, ConditionType);
        ForeignSearch result = condition switch
        {
            null => ForeignSearch.NoResult,
            { Status: "True" } => ForeignSearch.Found,
            { Status: "False" } => ForeignSearch.NoneFound,
            { Reason: RunningReason } => ForeignSearch.Running,
            _ => ForeignSearch.Failed,
        };
        bool isCurrent = result != ForeignSearch.Running && cluster.Spec.Snapshots is { } schedule &&
            FolderJobs.IsAbout(condition, cluster.Status?.Snapshots?.CheckedDestination, schedule.Destination);
        return new StoredForeignBackups(result, isCurrent, condition);
    }
}
