using Kv.Operator.Api;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Sites.Sealing;

namespace Kv.Operator.Sites;

/// <summary>What a cluster has to do for its pair of sites.</summary>
internal enum SiteTask
{
    None,

    /// <summary>As a source: set or lift a seal.</summary>
    KeepSeal,

    /// <summary>Replay the source's archive, and report what a promotion would lack.</summary>
    StandBy,

    /// <summary>Leave the volume to the recovery that promotes it.</summary>
    Yield,

    /// <summary>After a promotion: mark the source as replaced.</summary>
    NotifySource,
}

/// <summary>Chooses the task from the cluster and the latest pass alone.</summary>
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
