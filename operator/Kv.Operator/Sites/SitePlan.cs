using Kv.Operator.Api;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Sites.Sealing;

namespace Kv.Operator.Sites;

/// <summary>The work that a cluster needs because it is the source or the standby in a pair of sites.</summary>
internal enum SiteTask
{
    None,

    /// <summary>The cluster is a source whose seal must be set or lifted.</summary>
    KeepSeal,

    /// <summary>The cluster is a standby. It replays the source cluster's archive, and reports what it lacks to be
    /// promoted.</summary>
    StandBy,

    /// <summary>The standby is being promoted. Its pod must stop, so that the first member can use its volume.
    /// </summary>
    Yield,

    /// <summary>The former standby has formed a cluster. If it was promoted, it writes the source notice into its
    /// former source's archive.</summary>
    NotifySource,
}

/// <summary>Chooses a cluster's <see cref="SiteTask"/>. The choice depends only on the KvCluster and on what its latest
/// reconcile pass has seen.</summary>
internal static class SitePlan
{
    /// <summary>Chooses the work that a cluster needs as one of two sites. A source may have to set or lift its seal. A
    /// standby replays the source's archive, frees its volume while it is promoted, and afterwards writes the source
    /// notice. A cluster that is paused, invalid or being deleted gets no work.</summary>
    public static SiteTask TaskOf(V1KvCluster cluster, PlanContext view)
    {
        if (view.Desired is not { IsPaused: false, IsDeleting: false, Problem: null })
            return SiteTask.None;
        if (SourceSealRules.HasWork(cluster, view))
            return SiteTask.KeepSeal;

        bool hasStandbyVolume = !view.HasFormed && StandbyRules.VolumeOf(view) is not null;
        bool isOrWasStandby = view.Desired.IsStandby || cluster.Status.Standby is not null || hasStandbyVolume;
        if (!isOrWasStandby && NoticeDebtOf(view) is null)
            return SiteTask.None;
        if (cluster.Status.Recovery is not null)
            return SiteTask.Yield;
        return view.HasFormed ? SiteTask.NotifySource : SiteTask.StandBy;
    }

    /// <summary>Returns the note on a formed cluster's claims that its source has yet to be marked; null if there is
    /// none.</summary>
    public static string? NoticeDebtOf(PlanContext view) => view.Observed.Volumes
        .Where(volume => view.HasFormed && volume is { IsOurs: true, IsRetained: false })
        .Select(volume => volume.Replaces).FirstOrDefault(note => note is not null);
}
