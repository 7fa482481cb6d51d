using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Schedules;

/// <summary>The state of the search for another cluster's snapshots in the folder of a schedule.</summary>
internal enum ForeignSearch
{
    /// <summary>The cluster needs no search for another cluster's snapshots, or its first such search has not
    /// ended.</summary>
    NoResult,

    /// <summary>The schedule's destination has changed, and the new destination is being searched for another cluster's
    /// snapshots.</summary>
    Running,

    /// <summary>The search has failed, so the folder may or may not hold another cluster's snapshots.</summary>
    Failed,

    Found,
    NoneFound,
}

/// <summary>The result of the last search for another cluster's snapshots in the folder of this cluster's snapshot
/// schedule. A lost cluster of the same name may have left its backups there. If so, new snapshots go to a subfolder,
/// so that a restore of the newest snapshot still finds the lost cluster's data.
/// <para>The status stores the result only in the condition ForeignBackups, and this type turns that condition into
/// typed values.</para></summary>
/// <param name="IsCurrent">Whether the search has ended, and was made in the schedule's present destination.</param>
/// <param name="Condition">The stored condition, which the reconciler saves again unchanged until there is a new
/// result; null if the status has none.</param>
internal sealed record StoredForeignBackups(ForeignSearch Result, bool IsCurrent, V1Condition? Condition)
{
    public const string ConditionType = ConditionTypes.ForeignBackups;
    public const string RunningReason = "Checking";

    /// <summary>Reads from the condition ForeignBackups whether the folder of the cluster's scheduled snapshots holds
    /// another cluster's snapshots, and whether that result is about the present destination.</summary>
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
