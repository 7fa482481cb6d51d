using k8s.Models;

namespace Kv.Operator.Resources.Jobs;

/// <summary>Reads from the conditions of a Job whether the Job has ended, and how.</summary>
public static class JobConditions
{
    public static bool IsComplete(V1Job job) => EndOf(job, "Complete") is not null;

    /// <summary>Why the Job has failed; null if it has not.</summary>
    public static V1JobCondition? FailureOf(V1Job job) => EndOf(job, "Failed");

    private static V1JobCondition? EndOf(V1Job job, string how) =>
        job.Status?.Conditions?.FirstOrDefault(each => each.Type == how && each.Status == "True");
}
