using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Schedules;

/// <summary>How far the operator has come with creating KvSnapshots for the files that already exist in a destination.
/// The status stores that this import is complete only in the condition SnapshotsImported, and this type turns the
/// condition into typed values.</summary>
/// <param name="HasBegun">Whether an import from this destination has begun. An import from an earlier destination does
/// not count.</param>
/// <param name="Condition">The stored condition, which the reconciler saves again unchanged once the import is
/// complete; null if the status has none.</param>
internal sealed record StoredImport(bool HasBegun, bool IsComplete, V1Condition? Condition)
{
    public const string ConditionType = ConditionTypes.SnapshotsImported;

    /// <summary>Reads from the cluster's status whether the import, which creates KvSnapshots for existing files, has
    /// begun or is complete for this destination.</summary>
    public static StoredImport Read(V1KvCluster cluster, SnapshotDestination destination)
    {
        V1Condition? condition = StoredConditions.Find(cluster.Status, ConditionType);
        bool hasBegun = FolderJobs.IsAbout(condition, cluster.Status?.Snapshots?.ImportedFrom, destination);
        return new StoredImport(hasBegun, IsComplete: hasBegun && condition?.Status == "True", condition);
    }
}
