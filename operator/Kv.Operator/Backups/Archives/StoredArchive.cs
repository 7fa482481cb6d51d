using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Archives;

/// <summary>The state of a cluster's archive, as the condition ArchiveReady last reported it.</summary>
internal enum ArchiveHealth
{
    /// <summary>The cluster has no archive, is hibernated, or has not been reported on yet.</summary>
    Unreported,

    Ready,

    /// <summary>The pod that archives the cluster's log does not run, or the archived log has fallen behind the
    /// cluster.</summary>
    NotAdvancing,

    /// <summary>The archive is not ready, for a reason other than a stopped pod or a backlog. For example, the archiver
    /// is still starting.</summary>
    NotReady,
}

/// <summary>The last reported state of a cluster's archive. The status stores that state only in the condition
/// ArchiveReady, and this type turns the condition into typed values.</summary>
/// <param name="Message">The sentence that describes the archive's state to the user; empty if there is none.</param>
/// <param name="Problem">The problem that was last reported; null if the archive is ready, or if its state is not
/// known.</param>
internal sealed record StoredArchive(ArchiveHealth Health, string Message, Assessment? Problem)
{
    /// <summary>Whether the archive was last reported as ready, but keeps growing because its expired files cannot be
    /// deleted.</summary>
    public bool IsRetentionStalled { get; private init; }
    /// <summary>Whether the archiver runs and keeps up with the cluster, or is about to, so that it is worth waiting
    /// until the archive has a certain revision.</summary>
    public bool IsAdvancing => Health is not (ArchiveHealth.Unreported or ArchiveHealth.NotAdvancing);

    /// <summary>Reads the last reported health of the cluster's archive from the condition ArchiveReady.</summary>
    public static StoredArchive Read(V1KvCluster cluster)
    {
        V1Condition? condition = StoredConditions.Find(cluster.Status, ArchiveReconciler.ConditionType);
        ArchiveHealth health = condition switch
        {
            null => ArchiveHealth.Unreported,
            { Status: "True" } => ArchiveHealth.Ready,
            { Reason: Reasons.Behind or Reasons.PodNotRunning } => ArchiveHealth.NotAdvancing,
            _ => ArchiveHealth.NotReady,
        };
        Assessment? problem = condition is { Status: "False" } ? StoredConditions.ToAssessment(condition) : null;
        return new StoredArchive(health, condition?.Message ?? "", problem)
        {
            IsRetentionStalled = condition?.Reason == RetentionStall.Reason,
        };
    }
}
