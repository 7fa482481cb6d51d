using System.Globalization;
using k8s.Models;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Finds in a pod's status what keeps a member from running.</summary>
internal static class PodProblems
{
    /// <summary>The kubelet's back-off takes more than a minute to reach this number of restarts.</summary>
    private const int RestartsOfLoop = 4;

    /// <summary>The kubelet resets its back-off for a container that has run for this time.</summary>
    private static readonly TimeSpan SteadyRun = TimeSpan.FromMinutes(10);

    /// <summary>Finds in a member pod's status the first thing that keeps the member from running: the scheduling, an
    /// init container, the image, or the member's own container.</summary>
    /// <returns>The kind of the problem, and a clause that describes it for the status. The text can also describe a
    /// delay that is no problem yet, and is otherwise empty.</returns>
    public static (PodProblem Problem, string Text) Find(V1Pod pod)
    {
        V1PodCondition? unscheduled =
            pod.Status.Conditions?.FirstOrDefault(condition => condition is { Type: "PodScheduled", Status: "False" });
        if (unscheduled is not null)
            return (PodProblem.Unschedulable, $"it cannot be scheduled: {unscheduled.Message}");
        if (pod.Status.InitContainerStatuses?.FirstOrDefault(each => !each.Ready && HasFailed(each)) is { } init)
            return (PodProblem.InitFailing, DescribeFailure($"its init container {init.Name}", init));

        V1ContainerStatus? container = MemberContainerOf(pod);
        if (PullError.Of(pod, container) is { } pullError)
            return (PodProblem.ImageMissing, pullError);
        if (container is not null && FindInContainer(container) is { } problem)
            return problem;

        // kv-node's container has no problem, but another container may still keep the pod from becoming ready.
        if (PullError.Of(pod) is { } otherPullError)
            return (PodProblem.None, otherPullError);
        if (UnreadySidecarsOf(pod).FirstOrDefault() is { } sidecar)
        {
            string subject = $"its sidecar {sidecar.Name}";
            string text = HasFailed(sidecar) ? DescribeFailure(subject, sidecar) : $"{subject} is not ready";
            return (PodProblem.None, text);
        }

        return (PodProblem.None, "");
    }

    public static SidecarProblem SidecarProblemOf(V1Pod pod)
    {
        V1ContainerStatus[] unready = [.. UnreadySidecarsOf(pod)];
        if (unready.Any(each => PullError.IsShownBy(each.State) || CannotBeCreated(each)))
            return SidecarProblem.CannotStart;
        if (unready.Any(KeepsExiting))
            return SidecarProblem.KeepsExiting;
        return unready.Length > 0 ? SidecarProblem.NotReady : SidecarProblem.None;
    }

    /// <summary>Returns the status of the container that runs kv-node; null if the kubelet has not reported it yet.
    /// </summary>
    public static V1ContainerStatus? MemberContainerOf(V1Pod pod) =>
        pod.Status.ContainerStatuses?.FirstOrDefault(container => container.Name == MemberPod.Container);

    /// <summary>Whether the kubelet has yet to start a container. This is also true after a reboot of the node, for a
    /// container that has run before and has not been started again.</summary>
    public static bool AwaitsStart(V1ContainerStatus? container) =>
        container?.State is null || container.State.Waiting?.Reason is "ContainerCreating" or "PodInitializing";

    /// <summary>Whether an init container is one that keeps running beside the main containers.</summary>
    public static bool IsNativeSidecar(V1Pod pod, V1ContainerStatus init) =>
        pod.Spec.InitContainers?.Any(each => each.Name == init.Name && each.RestartPolicy == "Always") == true;

    public static V1ContainerStateTerminated? LastExitOf(V1ContainerStatus? container) =>
        container?.State?.Terminated ?? container?.LastState?.Terminated;

    private static IEnumerable<V1ContainerStatus> UnreadySidecarsOf(V1Pod pod) =>
        (pod.Status.ContainerStatuses ?? []).Where(each => each.Name != MemberPod.Container)
            .Concat((pod.Status.InitContainerStatuses ?? []).Where(each => IsNativeSidecar(pod, each)))
            .Where(each => !each.Ready);

    /// <summary>Whether a container is in a loop of restarts. The count alone cannot tell, because it covers the pod's
    /// whole life.</summary>
    private static bool KeepsExiting(V1ContainerStatus container) =>
        container.RestartCount >= RestartsOfLoop &&
        LastExitOf(container) is { } exit && exit.FinishedAt - exit.StartedAt < SteadyRun;

    /// <summary>Returns the problem of the member's own container, with a clause for the status: the container cannot
    /// be created, has run out of memory, or has crashed. Returns null if none of these applies.</summary>
    private static (PodProblem Problem, string Text)? FindInContainer(V1ContainerStatus container)
    {
        V1ContainerStateWaiting? waiting = container.State?.Waiting;

        // The kind ImageMissing also covers the other things that a container needs, such as a missing Secret.
        if (CannotBeCreated(container))
            return (PodProblem.ImageMissing, $"its container cannot be created: {waiting!.Message}");

        V1ContainerStateTerminated? exit = LastExitOf(container);
        bool isRunning = container.State?.Running is not null;
        bool isBackingOff = waiting?.Reason == "CrashLoopBackOff";
        bool waitsForOtherReason = waiting?.Reason is not null && !isBackingOff;
        if (exit?.Reason == "OOMKilled" && !isRunning && !waitsForOtherReason)
            return (PodProblem.OutOfMemory, "it ran out of memory; check the memory limit in spec.resources");

        bool isStopped = !container.Ready && !isRunning && !AwaitsStart(container);
        bool hasCrashed = isStopped && exit is { ExitCode: not 0 };
        return isBackingOff || hasCrashed ? (PodProblem.Crashing, DescribeExit("it", exit)) : null;
    }

    private static bool CannotBeCreated(V1ContainerStatus container) =>
        container.State?.Waiting?.Reason is "CreateContainerConfigError" or "CreateContainerError";

    /// <summary>Whether a container cannot be created, or has failed and not succeeded since. The container still
    /// counts as failed while it is retried, so that the cluster's status does not change with each attempt.</summary>
    private static bool HasFailed(V1ContainerStatus container) =>
        CannotBeCreated(container) ||
        container.State?.Waiting?.Reason == "CrashLoopBackOff" ||
        LastExitOf(container) is { ExitCode: not 0 };

    private static string DescribeFailure(string subject, V1ContainerStatus container) => CannotBeCreated(container)
        ? $"{subject} cannot be created: {container.State.Waiting.Message}"
        : DescribeExit(subject, LastExitOf(container));

    /// <summary>Returns a clause for the status with a container's exit code and the error from its termination
    /// message.</summary>
    /// <param name="subject">The words that name the container at the start of the clause, such as "it".</param>
    private static string DescribeExit(string subject, V1ContainerStateTerminated? exit)
    {
        string code = (exit?.ExitCode ?? 0).ToString(CultureInfo.InvariantCulture);
        string error = ContainerError.Of(exit?.Message);
        return $"{subject} exited with code {code}" + (error.Length == 0 ? "; see its log" : $": {error}");
    }
}
