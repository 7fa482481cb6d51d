using System.Globalization;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Members.EarlierReleases;

namespace Kv.Operator.Resources.Jobs;

/// <summary>The time limits of a Job: one for the wait until its container starts, and one for that container's run.
/// </summary>
/// <remarks>Kubernetes counts a Job's deadline from the Job's creation, so the minutes that an autoscaler needs for a
/// new node would be taken from the work. The operator therefore notes the limit for the run on the Job, and judges it
/// itself. The deadline of Kubernetes is the sum of both limits, and ends a Job that the operator no longer follows.
/// </remarks>
internal static class JobDeadline
{
    /// <summary>How long a Job may be without a running container, unless the user has set a deadline.</summary>
    public static readonly TimeSpan IdleMax = TimeSpan.FromHours(1);

    /// <summary>How long a Job that handles no data may wait for a node and its image. This is less than
    /// <see cref="IdleMax"/>, because snapshots and rollouts wait for the results of such Jobs.</summary>
    public static readonly TimeSpan ShortStartMax = TimeSpan.FromMinutes(15);

    private const string RunSeconds = $"{Names.Group}/run-seconds";

    /// <summary>Ends a Job whose process cannot exit, for example on a hung mount.</summary>
    private static readonly TimeSpan LastResort = TimeSpan.FromDays(7);

    public static void Set(V1Job job, TimeSpan startMax, TimeSpan runMax)
    {
        job.SetAnnotation(RunSeconds, ((long)runMax.TotalSeconds).ToString(CultureInfo.InvariantCulture));
        job.Spec.ActiveDeadlineSeconds = (long)(startMax + runMax).TotalSeconds;
    }

    /// <summary>Sets the limits of a Job whose work grows with the data. Kubernetes cannot see a Job's progress, so the
    /// command judges that itself, and exits when it stalls. An image that may not notice a stall gets the least time,
    /// and one second for each MiB.</summary>
    public static void SetForData(V1Job job, V1KvCluster cluster, TimeSpan least)
    {
        TimeSpan runMax = JobImages.NoticesStalls(job.Spec.Template.Spec.Containers[0].Image)
            ? LastResort
            : least + TimeSpan.FromSeconds(JobResources.DatabaseBytesOf(cluster) >> 20);
        Set(job, IdleMax, runMax);
    }

    /// <param name="runningSince">When the Job's container started; null if it does not run.</param>
    /// <returns>The failure of a Job whose container has run for too long; null otherwise.</returns>
    public static V1JobCondition? FindOverrun(V1Job job, DateTime? runningSince, DateTimeOffset now)
    {
        // A Job that an earlier operator created has only the deadline of Kubernetes.
        if (!long.TryParse(job.GetAnnotation(RunSeconds), CultureInfo.InvariantCulture, out long seconds))
            return null;
        if (runningSince is not { } start || (now.UtcDateTime - start).TotalSeconds < seconds)
            return null;
        return new V1JobCondition
        {
            Reason = "DeadlineExceeded",
            Message = $"its container did not finish within {seconds} seconds",
        };
    }
}
