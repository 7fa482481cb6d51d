using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Schedules;

/// <summary>How far the import of existing snapshots from a destination has come. The condition SnapshotsImported is
/// the only place where the status stores that the import is complete, and this type translates the condition.
/// </summary>
/// <param name="HasBegun">Whether an import from this destination has begun. An import from an earlier destination does
/// not count.</param>
/// <param name="Condition">The stored condition, which is only written back once the import is complete.</param>
internal sealed record StoredImport(bool HasBegun, bool IsComplete, V1Condition? Condition)
{
    public const string ConditionType = ConditionTypes.SnapshotsImported;

    public static StoredImport Read(V1KvCluster cluster, SnapshotDestination destination)
    {
        V1Condition? condition = StoredConditions.Find(cluster.Status, ConditionType);
        bool hasBegun = FolderJobs.IsAbout(condition, cluster.Status?.Snapshots?.ImportedFrom, destination);
        return new StoredImport(hasBegun, IsComplete: hasBegun && condition?.Status == "True", condition);
    }
}
