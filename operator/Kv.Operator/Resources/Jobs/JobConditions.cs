using k8s.Models;

namespace Kv.Operator.Resources.Jobs;

/// <summary>Reads from the conditions of a Job whether the Job has ended, and how.</summary>
public static class JobConditions
{
    public static bool IsComplete(V1Job job) => FindTrueCondition(job, "Complete") is not null;

    /// <summary>Returns the Job's Failed condition, which says why the Job failed, or null if the Job has not
    /// failed.</summary>
    public static V1JobCondition? FailureOf(V1Job job) => FindTrueCondition(job, "Failed");

    private static V1JobCondition? FindTrueCondition(V1Job job, string type) =>
        job.Status?.Conditions?.FirstOrDefault(each => each.Type == type && each.Status == "True");
}
