using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Resources.ToolPods;

/// <summary>Reads from the pod of a long-running helper, such as the archiver or the standby, whether the helper is
/// running.</summary>
internal static class ToolPodHealth
{
    /// <summary>How long a pod may be unready while its containers run, before the pod counts as lost. A helper pod has
    /// no readiness probe, so this state means that the pod's node has stopped responding.</summary>
    private static readonly TimeSpan SilentNodeLimit = TimeSpan.FromSeconds(30);

    /// <summary>Whether the pod of a long-running helper has ended, or is lost with its node, and so must be
    /// replaced.</summary>
    public static bool IsDead(V1Pod pod, string container, DateTime now)
    {
        if (pod.Status.Phase is "Failed" or "Succeeded")
            return true;
        bool seemsToRun = StatusOf(pod, container)?.State?.Running is not null &&
            pod.Status.ContainerStatuses.All(each => each.Ready);
        if (!seemsToRun || pod.Spec.ReadinessGates is { Count: > 0 })
            return false;

        // Helper pods have no readiness probe. So if the containers last reported that they were ready, but the pod is
        // not ready, Kubernetes has lost contact with the node.
        V1PodCondition? ready = pod.Status.Conditions?.FirstOrDefault(each => each.Type == "Ready");
        return ready is { Status: not "True" } && now - ready.LastTransitionTime > SilentNodeLimit;
    }

    public static DateTime? RunningSince(V1Pod pod, string container) =>
        StatusOf(pod, container)?.State?.Running?.StartedAt;

    /// <summary>Explains for a status why the container of a long-running helper pod is not running.</summary>
    /// <param name="resourcesField">The field of the KvCluster's spec that sets the pod's memory limit. The message
    /// names this field if the pod ran out of memory.</param>
    /// <returns>The problem that keeps the container from running, or null if the container is running or is merely
    /// starting.</returns>
    public static Assessment? ProblemOf(V1Pod pod, string container, string resourcesField) =>
        CauseOf(pod, StatusOf(pod, container), resourcesField) is { } cause
            ? Assessment.Problem(Reasons.PodNotRunning, $"The pod {pod.Name()} {cause.TrimEnd('.')}.")
            : null;

    /// <summary>Says why a helper pod's container is not running, as the rest of a sentence that begins with the pod's
    /// name. Returns null if the container is running or is starting normally.</summary>
    /// <param name="resourcesField">The field of the KvCluster's spec that sets the pod's memory limit.</param>
    private static string? CauseOf(V1Pod pod, V1ContainerStatus? container, string resourcesField)
    {
        if (container?.State?.Running is not null)
            return null;

        V1ContainerStateTerminated? ended = container?.State?.Terminated ?? container?.LastState?.Terminated;
        if (ended?.Reason == "OOMKilled")
            return $"ran out of memory. Raise the limit in {resourcesField}";
        if (ended is not null)
            return $"exited with code {ended.ExitCode}: {ContainerError.Of(ended.Message)}";
        if (container?.State?.Waiting is { Reason: not ("ContainerCreating" or "PodInitializing") } waiting)
            return $"cannot start ({waiting.Reason}): {PullError.Of(pod) ?? waiting.Message}";

        V1PodCondition? scheduled = pod.Status.Conditions?.FirstOrDefault(each => each.Type == "PodScheduled");
        return scheduled?.Status == "False" ? $"cannot be scheduled: {scheduled.Message}" : null;
    }

    private static V1ContainerStatus? StatusOf(V1Pod pod, string container) =>
        pod.Status?.ContainerStatuses?.FirstOrDefault(each => each.Name == container);
}
