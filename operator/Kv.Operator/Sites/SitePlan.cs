using Kv.Operator.Api;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Sites.Sealing;

namespace Kv.Operator.Sites;

/// <summary>The work that a cluster needs because it is a source or a standby in a pair of sites.</summary>
internal enum SiteTask
{
    None,

    /// <summary>The cluster is a source, and the seal that stops its writes must be set or lifted.</summary>
    KeepSeal,

    /// <summary>The cluster is a standby. It replays the source's archive, and reports what a promotion would
    /// lack.</summary>
    StandBy,

    /// <summary>The standby is being promoted. Its pod must stop, so that the first member can use its
    /// volume.</summary>
    Yield,

    /// <summary>The former standby has formed a cluster. If it was promoted, it writes a notice into the source's
    /// archive, which tells the source that it is replaced.</summary>
    NotifySource,
}

/// <summary>Chooses a cluster's <see cref="SiteTask"/>. The choice depends only on the KvCluster and on what its latest
/// reconcile pass has seen.</summary>
internal static class SitePlan
{
    public static SiteTask TaskOf(V1KvCluster cluster, PlanContext view)
    {
        if (view.Desired is not { IsPaused: false, IsDeleting: false, Problem: null })
            return SiteTask.None;
        if (SourceSealRules.HasWork(cluster, view))
            return SiteTask.KeepSeal;

        bool hasStandbyVolume = !view.HasFormed && StandbyRules.VolumeOf(view) is not null;
        bool isOrWasStandby = view.Desired.IsStandby || cluster.Status.Standby is not null || hasStandbyVolume;
        if (!isOrWasStandby)
            return SiteTask.None;
        if (cluster.Status.Recovery is not null)
            return SiteTask.Yield;
        return view.HasFormed ? SiteTask.NotifySource : SiteTask.StandBy;
    }
}
