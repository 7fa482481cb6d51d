using System.Globalization;
using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.Resources.Jobs;

/// <summary>Sets and checks the two time limits of a Job: how long the Job may wait for its container to start, and how
/// long that container may run.</summary>
/// <remarks>Kubernetes counts a Job's deadline from the Job's creation, so the minutes that an autoscaler needs for a
/// new node would be taken from the work. The operator therefore stores the limit for the run in an annotation of the
/// Job, and enforces that limit itself. The Job's activeDeadlineSeconds is the sum of both limits, so Kubernetes still
/// ends a Job that the operator no longer follows.</remarks>
internal static class JobDeadline
{
    /// <summary>How long a Job may be without a running container, unless the user has set a deadline.</summary>
    public static readonly TimeSpan IdleMax = TimeSpan.FromHours(1);

    /// <summary>How long a Job that handles no data may wait for a node and its image. This is less than
    /// <see cref="IdleMax"/>, because snapshots and rollouts wait for the results of such Jobs.</summary>
    public static readonly TimeSpan ShortStartMax = TimeSpan.FromMinutes(15);

    private const string RunSeconds = $"{Names.Group}/run-seconds";

    /// <summary>The run limit for the container of a Job whose command detects stalls by itself. This limit only serves
    /// to end a process that cannot exit, for example on a hung mount.</summary>
    private static readonly TimeSpan LastResort = TimeSpan.FromDays(7);

    public static void Set(V1Job job, TimeSpan startMax, TimeSpan runMax)
    {
        job.SetAnnotation(RunSeconds, ((long)runMax.TotalSeconds).ToString(CultureInfo.InvariantCulture));
        job.Spec.ActiveDeadlineSeconds = (long)(startMax + runMax).TotalSeconds;
    }

    /// <summary>Sets the time limits of a Job whose work grows with the data. Kubernetes cannot see a Job's progress,
    /// so kv-node watches its own progress and exits when it stalls, and needs no tight limit.</summary>
    public static void SetForData(V1Job job) => Set(job, IdleMax, LastResort);

    /// <summary>Checks whether a Job's container has exceeded the run time that the operator has noted in an annotation
    /// of the Job. Kubernetes' own deadline cannot enforce that limit, because it includes the wait for a
    /// node.</summary>
    /// <param name="runningSince">When the Job's container started, or null if the container is not running.</param>
    /// <returns>A condition that describes the failure if the Job's container has run for too long, and otherwise
    /// null.</returns>
    public static V1JobCondition? FindOverrun(V1Job job, DateTime? runningSince, DateTimeOffset now)
    {
        // A Job that an earlier release of the operator created lacks this annotation, so only its Kubernetes deadline
        // applies.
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
