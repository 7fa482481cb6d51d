using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.EarlierReleases;

namespace Kv.Operator.Snapshots;

/// <summary>The deadline of a Job whose work grows with the data. Kubernetes cannot see a Job's progress, so the
/// command judges that itself, and exits when it stalls.</summary>
internal static class JobDeadline
{
    /// <summary>How long a Job may be without a running container, unless the user has set a deadline.</summary>
    public static readonly TimeSpan IdleMax = TimeSpan.FromHours(1);

    /// <summary>Ends a Job whose process cannot exit, for example on a hung mount.</summary>
    private static readonly TimeSpan LastResort = TimeSpan.FromDays(7);

    /// <summary>An image that may not notice a stall gets the least time, and one second for each MiB.</summary>
    public static long SecondsOf(V1Job job, V1KvCluster cluster, TimeSpan least) =>
        JobImages.NoticesStalls(job.Spec.Template.Spec.Containers[0].Image)
            ? (long)LastResort.TotalSeconds
            : (long)least.TotalSeconds + (JobResources.DatabaseBytesOf(cluster) >> 20);
}
