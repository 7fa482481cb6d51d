using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Backups.Restores;

/// <summary>A KvRestore, and its cluster as the latest pass has seen it.</summary>
internal sealed record RestoreContext(V1KvRestore Restore, ClusterLayout Layout, PlanContext View)
{
    public RestoreOrigin From => Restore.Spec.From;

    /// <summary>Null if no member answers.</summary>
    public long? ClusterRevision => View.Observed.Answers.Max(answer => (long?)answer.Revision);

    /// <summary>The highest revision that clients are known to have seen.</summary>
    public long KnownRevision =>
        new[]
        {
            ClusterRevision,
            Layout.Cluster.Status.Archive?.UntilRevision,
            View.Observed.Record.Recovery?.NewRevision,
            View.Observed.Record.LastRecovery?.NewRevision,
        }.Max() ?? 0;
}
