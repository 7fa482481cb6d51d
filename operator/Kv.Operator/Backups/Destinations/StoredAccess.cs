using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Destinations;

/// <summary>The result of the last access test, in which a Job tries the permissions in a destination of a snapshot
/// schedule. The status stores those results only in the conditions DestinationReady and CopyDestinationReady, and this
/// type turns such a condition into a typed value.</summary>
/// <param name="Condition">The stored condition, which the reconciler saves again unchanged until there is a new
/// result.</param>
internal sealed record StoredAccess(AccessResult Result, V1Condition Condition)
{
    public const string RunningReason = "Checking";

    /// <summary>Reads from the cluster's status the last result of the Job that tests the permissions in a backup
    /// destination.</summary>
    /// <param name="type">The type of the condition that reports the test: DestinationReady or
    /// CopyDestinationReady.</param>
    /// <returns>Null if the destination has never been tested.</returns>
    public static StoredAccess? Read(V1KvCluster cluster, string type) =>
        StoredConditions.Find(cluster.Status, type) is { } condition ? Of(condition) : null;

    /// <summary>Translates a condition that reports the test of a backup destination's permissions into a typed
    /// result.</summary>
    public static StoredAccess Of(V1Condition condition)
    {
        AccessOutcome outcome = condition switch
        {
            { Status: "True" } => AccessOutcome.Passed,
            { Status: "False" } => AccessOutcome.Failed,
            { Reason: RunningReason } => AccessOutcome.Running,
            _ => AccessOutcome.NotTested,
        };
        var result = new AccessResult(outcome, condition.LastTransitionTime, condition.Message ?? "");
        return new StoredAccess(result, condition);
    }

    /// <summary>Whether the schedule's destination is known not to work: its access test has failed, and it has no
    /// recent backup either. A failed access test alone is not enough, because the test also fails for credentials that
    /// lack only the right to delete.</summary>
    public static bool IsDestinationFailing(V1KvCluster cluster) =>
        IsFailing(cluster, DestinationConditions.DestinationReady, DestinationConditions.BackupReady);

    /// <summary>Whether spec.snapshots.copyTo, to which scheduled snapshots are copied, is known not to work: the test
    /// of its permissions has failed, and the newest snapshot has no copy there either.</summary>
    public static bool IsCopyDestinationFailing(V1KvCluster cluster) =>
        IsFailing(cluster, DestinationConditions.CopyDestinationReady, DestinationConditions.CopyReady);

    private static bool IsFailing(V1KvCluster cluster, string accessType, string backupType) =>
        Read(cluster, accessType)?.Result.Outcome == AccessOutcome.Failed &&
        StoredConditions.Find(cluster.Status, backupType)?.Status != "True";
}
