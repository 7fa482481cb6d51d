using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Backups.Restores;

/// <summary>A KvRestore together with its cluster, as the cluster's latest reconcile pass has seen it.</summary>
internal sealed record RestoreContext(V1KvRestore Restore, ClusterLayout Layout, PlanContext View)
{
    public RestoreOrigin From => Restore.Spec.From;

    /// <summary>The moment of the archive that a Job restores; null if the KvRestore reads no archive. A recovery
    /// restores the latest moment, to compare it with the surviving members.</summary>
    public ArchiveOrigin? Moment => From.Survivor is null ? From.Archive : new ArchiveOrigin();

    public DateTimeOffset CreatedAt => Restore.Metadata.CreationTimestamp ?? View.Observed.Now;

    /// <summary>The highest revision that any member reports now; null if no member answers.</summary>
    public long? ClusterRevision => View.Observed.Answers.Max(answer => (long?)answer.Revision);

    /// <summary>The highest revision that the cluster is known to have reached, according to its members, its archive,
    /// and the revision at which its present or last recovery begins; 0 if none is known. A restored cluster should
    /// begin above it, so that clients never see the revision go back.</summary>
    public long KnownRevision =>
        new[]
        {
            ClusterRevision,
            Layout.Cluster.Status.Archive?.UntilRevision,
            View.Observed.Record.Recovery?.NewRevision,
            View.Observed.Record.LastRecovery?.NewRevision,
        }.Max() ?? 0;
}
