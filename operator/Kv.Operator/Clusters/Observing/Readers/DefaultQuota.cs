using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Computes status.defaultQuota, the storage quota of a cluster whose spec sets none. The default follows the
/// size of the volumes, but it rises only after all volumes have grown, and it never falls, because volumes do not
/// shrink.</summary>
internal static class DefaultQuota
{
    /// <summary>Returns the storage quota in bytes to save in status.defaultQuota; null if the spec sets its own quota.
    /// A quota that is already saved rises only after all volumes in use have reached the spec's size, and never
    /// falls.</summary>
    public static long? Next(ClusterLayout layout, ObservedCluster observed)
    {
        if (layout.Spec.Storage.Quota is not null)
            return null;

        // A retained claim is kept although no member uses it. The exception is the claim of a standby, which is
        // labeled as retained while it is in use.
        bool IsInUse(ObservedVolume volume) => !volume.IsRetained || (volume.IsStandby && layout.IsStandby);
        ObservedVolume[] volumes = [.. observed.Volumes.Where(volume => volume.IsOurs && IsInUse(volume))];
        bool haveAllGrown = volumes.Length > 0 && volumes.All(volume => volume.CapacityBytes >= layout.VolumeBytes);
        long? stored = layout.Cluster.Status?.DefaultQuota;
        return stored is null || haveAllGrown ? Math.Max(stored ?? 0, layout.DefaultQuotaBytes) : stored;
    }

    /// <summary>Whether the next status has a larger default quota than the quota with which this pass plans.
    /// </summary>
    public static bool WillRise(ClusterLayout layout, ObservedCluster observed) =>
        Next(layout, observed) > layout.QuotaBytes;
}
