using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Explains why the kubelet has not started a member. This class reads the pod's events, because only events
/// report a failure to mount a volume, to set up the network or to pass a sidecar's startup probe.</summary>
public sealed class StartDelays
{
    private const int TextMax = 500;

    /// <summary>How long a pod may take to start before the operator reads its events to find out why it has not. A
    /// normal start takes less time. This is also the interval between two queries for the pod's events.</summary>
    private static readonly TimeSpan UsualStartTime = TimeSpan.FromSeconds(10);

    /// <summary>A pod that has not started after this time counts as stuck, even if the kubelet has reported no
    /// warning.</summary>
    private static readonly TimeSpan StuckAfter = TimeSpan.FromMinutes(2);

    private readonly List<(string Pod, string? Text, DateTimeOffset At)> _warnings = [];

    /// <summary>Returns a member's pod with a text that says why the kubelet has not started it yet. After a warning
    /// from the kubelet, or after a long wait, the pod is also marked as not starting. A pod that has started, is
    /// terminating or already has a known problem is returned unchanged.</summary>
    public async Task<ObservedPod> ExplainAsync(
        ObservedPod observed,
        V1Pod pod,
        IKubernetesClient client,
        DateTimeOffset now,
        CancellationToken cancellationToken)
    {
        // Each pod's last warning event is cached for a short time, so that not every reconcile pass lists events.
        _warnings.RemoveAll(each => now - each.At >= UsualStartTime);
        if (observed is not { AwaitsStart: true, IsTerminating: false, Problem: PodProblem.None })
            return observed;
        string? pullError = PullError.Of(pod) is { } error ? Shorten(error) : null;
        if (now - observed.CreatedAt < UsualStartTime)
            return observed with { ProblemText = pullError ?? "" };

        if (!_warnings.Exists(each => each.Pod == observed.Uid))
            _warnings.Add((observed.Uid, await LastWarningAsync(pod, client, cancellationToken), now));
        string? warning = _warnings.Find(each => each.Pod == observed.Uid).Text;

        // An init container that is still running is no problem, because restoring a backup may take hours. Any warning
        // event is from before that container started, and is left out.
        V1ContainerStatus? step = pod.Status.InitContainerStatuses?.FirstOrDefault(each => HoldsUpStart(pod, each));
        if (step is { State.Running: not null } && !PodProblems.IsNativeSidecar(pod, step))
            return observed with { ProblemText = $"its init container {step.Name} has not finished" };

        string state = pullError ?? StateOf(pod, step);
        bool isStuck = warning is not null || now - observed.CreatedAt >= StuckAfter;
        return observed with
        {
            Problem = isStuck ? PodProblem.NotStarting : PodProblem.None,
            ProblemText = warning is null ? state : $"{state}; the kubelet reports {warning}",
        };
    }

    /// <summary>Whether the later containers of a pod wait for this init container. They wait until a native sidecar
    /// has started, and until any other init container has ended.</summary>
    private static bool HoldsUpStart(V1Pod pod, V1ContainerStatus init) =>
        PodProblems.IsNativeSidecar(pod, init) ? init.Started != true : init.State?.Terminated is null;

    /// <summary>Returns a clause for the status that says what a pod which has not started is waiting for.</summary>
    /// <param name="step">The init container that holds up the start; null if there is none.</param>
    private static string StateOf(V1Pod pod, V1ContainerStatus? step)
    {
        V1ContainerStatus? container =
            step ?? pod.Status.ContainerStatuses?.FirstOrDefault(each => each.Name == MemberPod.Container);
        return container switch
        {
            null when string.IsNullOrEmpty(pod.Spec.NodeName) => "it has not been scheduled",
            null => $"the node {pod.Spec.NodeName} has not reported its status. If the node is down, run " +
                $"kubectl delete pod {pod.Name()} -n {pod.Namespace()} --force",
            { State.Waiting: { } waiting } =>
                $"its container {container.Name} is waiting: {Shorten($"{waiting.Reason} {waiting.Message}")}",
            _ => $"its container {container.Name} has not finished starting",
        };
    }

    /// <summary>Returns the reason and message of a pod's latest warning event, other than a failure to schedule it.
    /// Returns null if there is no such event, or if the events cannot be listed.</summary>
    private static async Task<string?> LastWarningAsync(
        V1Pod pod, IKubernetesClient client, CancellationToken cancellationToken)
    {
        try
        {
            var options = new ListOptions
            {
                Namespace = pod.Namespace(),
                FieldSelector = $"type=Warning,involvedObject.uid={pod.Uid()}",
            };
            Corev1Event? last = (await client.ListPageAsync<Corev1Event>(options, cancellationToken)).Items
                .Where(each => each.InvolvedObject.Uid == pod.Uid() && each.Reason != "FailedScheduling")
                .MaxBy(each => each.LastTimestamp ?? each.EventTime);
            return last is null ? null : Shorten($"{last.Reason}: {last.Message}");
        }
        catch (KubernetesException)
        {
            return null; // Events only improve the message, and a custom RBAC role may not allow listing them.
        }
    }

    private static string Shorten(string text)
    {
        string line = text.ReplaceLineEndings(" ").TrimEnd('.', ':', ' ');
        return line.Length > TextMax ? line[..TextMax] + "…" : line;
    }
}
