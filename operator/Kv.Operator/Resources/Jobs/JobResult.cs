using System.Text.Json;
using k8s.Models;
using Kv.Operator.Resources.Pods;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Resources.Jobs;

/// <summary>The progress and the result of one of the operator's Jobs, as read from the Job's pods. The revision, size
/// and hash are those that a snapshot Job reports.</summary>
/// <param name="Revision">The snapshot's revision, or null if no pod has taken the snapshot. The size and the hash are
/// then null too.</param>
/// <param name="Problem">Why the Job is stuck or has failed, or null if no problem is known.</param>
public sealed record JobResult(long? Revision, long? Size, string? Sha256, bool IsVerified, string? Problem)
{
    private const string ErrorPrefix = "Error: ";

    /// <summary>A container that a signal has ended gets this number plus the signal's as its exit code.</summary>
    private const int SignalExitBase = 128;

    private static readonly JsonSerializerOptions MessageOptions = new() { PropertyNameCaseInsensitive = true };

    /// <summary>Whether the kv-node container has exited with code 0 in one of the Job's pods. The Job's own status
    /// cannot tell, because a Job with an injected sidecar never completes.</summary>
    public bool HasSucceeded { get; private init; }

    public bool HasPods { get; private init; }

    public bool HasStarted { get; private init; }

    /// <summary>Whether the Job's newest pod cannot pull the image of its kv-node container.</summary>
    public bool LacksImage { get; private init; }

    /// <summary>When the Job's current attempt began: the latest time at which one of its pods was created or evicted.
    /// Null if the Job has no pods.</summary>
    public DateTime? AttemptSince { get; private init; }

    /// <summary>The time since which the kv-node container has not been running in any of the Job's pods, or null while
    /// the container is running.</summary>
    public DateTime? IdleSince { get; private init; }

    /// <summary>When the Job's running kv-node container started, or null if that container is not running.</summary>
    public DateTime? RunningSince { get; private init; }

    /// <summary>The termination message of the kv-node container that succeeded, or null if no container has
    /// succeeded.</summary>
    public string? Output { get; private init; }

    /// <summary>Whether the kv-node container has exited, with any exit code, in one of the Job's pods. An evicted pod
    /// that the Job will replace does not count.</summary>
    public bool HasEnded { get; private init; }

    /// <summary>Whether a signal has ended the kv-node container in one of the Job's pods, for example because the
    /// container ran out of memory. An evicted pod counts as it does for <see cref="HasEnded"/>.</summary>
    public bool WasKilled { get; private init; }

    /// <summary>The kind of error that kv-node reported most recently, or null if kv-node has reported no
    /// error.</summary>
    public JobFailure? Failure { get; private init; }

    /// <summary>If the Job failed because it found a backup file that was written for another owner, this is the owner
    /// that is recorded with the file. Otherwise the value is null.</summary>
    public string? OtherOwner { get; private init; }

    /// <summary>Whether the Job could not delete a backup file because the bucket still has a lock on the
    /// file.</summary>
    public bool IsLocked { get; private init; }

    /// <summary>When the bucket's lock on the backup file ends, or null if the file has no lock or the end is
    /// unknown.</summary>
    public DateTime? LockedUntil { get; private init; }

    /// <summary>A pod of the Job that a sidecar keeps alive although the kv-node container has exited, or null if there
    /// is no such pod.</summary>
    public V1Pod? LingeringPod { get; private init; }

    /// <summary>Reads a Job's result from the Job's pods: how far the kv-node container has come, the JSON result or
    /// error in its termination message, and what keeps the Job from finishing. Pods of other owners are
    /// ignored.</summary>
    /// <param name="warnings">Warning events of the namespace.</param>
    public static JobResult Of(IEnumerable<V1Pod> pods, V1Job job, IEnumerable<Corev1Event> warnings)
    {
        V1Pod[] own = [.. pods.Where(pod => pod.IsOwnedBy(job)).OrderBy(pod => pod.CreationTimestamp())];
        V1Pod? succeeded = own.FirstOrDefault(pod => StateOf(pod)?.Terminated is { ExitCode: 0 });
        string? output = succeeded is null ? null : StateOf(succeeded)!.Terminated!.Message;
        Message? result = ParseMessage(output);

        // A Job with a pod failure policy replaces an evicted pod without counting the pod as a failed attempt.
        V1Pod[] counted = [.. own.Where(pod => job.Spec?.PodFailurePolicy is null || EvictionOf(pod) is null)];
        string? problem = FindProblem(job, own, counted, warnings);
        Message? error = counted.Select(pod => ParseMessage(StateOf(pod)?.Terminated?.Message))
            .LastOrDefault(message => message?.Error is not null);
        return new JobResult(result?.Revision, result?.Size, result?.Sha256, result?.Verified == true, problem)
        {
            HasSucceeded = succeeded is not null,
            IsLocked = result?.Locked == true,
            LockedUntil = result?.LockedUntil?.UtcDateTime,
            HasPods = own.Length > 0,
            HasStarted = own.Any(pod => StateOf(pod) is { Running: not null } or { Terminated: not null }),
            LacksImage = counted is [.., var newest] && PullError.IsShownBy(StateOf(newest)),
            Output = output,
            AttemptSince = own.Max(pod => EvictionOf(pod)?.LastTransitionTime ?? pod.CreationTimestamp()),
            IdleSince = IdleSinceOf(job, own),
            RunningSince = own.Where(pod => pod.DeletionTimestamp() is null)
                .Max(pod => StateOf(pod)?.Running?.StartedAt),
            HasEnded = counted.Any(pod => StateOf(pod)?.Terminated is not null),
            WasKilled = counted.Any(pod => StateOf(pod)?.Terminated?.ExitCode > SignalExitBase),
            Failure = error?.Failure(),
            OtherOwner = error?.OtherOwner(),
            LingeringPod = own.FirstOrDefault(IsLingering),
        };
    }

    /// <summary>Parses the JSON that a kv-node command has printed. Returns null if there is no output, or if the
    /// output is not JSON of the expected type.</summary>
    public static T? Parse<T>(string? output)
        where T : class
    {
        try
        {
            return output is null ? null : JsonSerializer.Deserialize<T>(output, JsonSerializerOptions.Web);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Returns why the Job is stuck or has failed, or null if no problem is known. The text is a clause about
    /// the Job, such as "its pod cannot start".</summary>
    /// <param name="own">All pods of the Job, the oldest first.</param>
    /// <param name="counted">The pods that count as attempts, which excludes evicted pods that the Job will
    /// replace.</param>
    private static string? FindProblem(V1Job job, V1Pod[] own, V1Pod[] counted, IEnumerable<Corev1Event> warnings)
    {
        if (own.Length == 0)
            return LastWarning(warnings, job.Uid(), "its pod cannot be created");
        if (counted.Length == 0)
            return $"its pod was evicted ({EvictionOf(own[^1])!.Reason}), and has no replacement yet";
        return counted.Select(pod => ProblemOf(pod) ?? WarningOf(pod, warnings)).OfType<string>().LastOrDefault();
    }

    /// <summary>Returns the state of the pod's kv-node container, or null if the pod reports none yet.</summary>
    private static V1ContainerState? StateOf(V1Pod pod) =>
        pod.Status.ContainerStatuses?.FirstOrDefault(each => each.Name == ToolPod.Container)?.State;

    /// <summary>Returns the time since which a Job has had no running kv-node container, so that a Job which makes no
    /// progress can be ended. That is the latest time at which the Job or a pod was created, or a pod ended. Returns
    /// null while the container runs.</summary>
    private static DateTime? IdleSinceOf(V1Job job, V1Pod[] pods)
    {
        // A pod that is being deleted does not count as running, because a pod on a dead node still reports a running
        // container. The deletion timestamp that Kubernetes sets is the only sign that such a pod is lost.
        bool isRunning = pods.Any(pod => StateOf(pod)?.Running is not null && pod.DeletionTimestamp() is null);
        if (isRunning)
            return null;

        IEnumerable<DateTime?> endTimes =
            pods.Select(pod => StateOf(pod)?.Terminated?.FinishedAt ?? pod.DeletionTimestamp());
        IEnumerable<DateTime?> creationTimes = pods.Select(pod => pod.CreationTimestamp());
        return endTimes.Concat(creationTimes).Append(job.CreationTimestamp()).Max();
    }

    internal static V1PodCondition? EvictionOf(V1Pod pod) =>
        pod.Status.Conditions?.FirstOrDefault(each => each is { Type: ToolJob.Disruption, Status: "True" });

    /// <summary>Whether a sidecar keeps the pod alive although the pod's kv-node container has exited.</summary>
    private static bool IsLingering(V1Pod pod)
    {
        if (pod.DeletionTimestamp() is not null || StateOf(pod)?.Terminated is null)
            return false;
        return pod.Status.ContainerStatuses!.Any(each => each.State?.Terminated is null);
    }

    /// <summary>Returns the latest warning event of a pod whose container has not started. Returns null if the
    /// container has started or there is no warning. Events are needed because nothing else reports a volume that
    /// cannot be attached or mounted.</summary>
    private static string? WarningOf(V1Pod pod, IEnumerable<Corev1Event> warnings)
    {
        bool isWaitingToStart = StateOf(pod) is null or { Waiting: not null };
        return isWaitingToStart ? LastWarning(warnings, pod.Uid(), "its pod cannot start") : null;
    }

    /// <summary>Describes the latest warning event of a Job or a pod, for a status message; null if there is none.
    /// Warnings about scheduling and about the Job's own failure are skipped, because conditions report
    /// those.</summary>
    /// <param name="uid">The UID of the Job or the pod.</param>
    /// <param name="effect">The clause that begins the message, such as "its pod cannot start".</param>
    private static string? LastWarning(IEnumerable<Corev1Event> warnings, string uid, string effect)
    {
        Corev1Event? last = warnings.Where(each => each.InvolvedObject.Uid == uid)
            .Where(each => each.Reason is not ("FailedScheduling" or "BackoffLimitExceeded" or "DeadlineExceeded"))
            .MaxBy(each => each.LastTimestamp ?? each.EventTime);
        return last is null ? null : $"{effect} ({last.Reason}): {last.Message}";
    }

    /// <summary>Says why one pod of a Job has failed or cannot start, as a clause for a status message. Returns null if
    /// the pod is running, has succeeded, or is starting normally.</summary>
    private static string? ProblemOf(V1Pod pod)
    {
        V1ContainerState? state = StateOf(pod);
        if (pod.Status is { Phase: "Failed", Message.Length: > 0 })
            return $"its pod was stopped ({pod.Status.Reason}): {pod.Status.Message}";
        if (state?.Terminated?.Reason == "OOMKilled")
        {
            return "its container ran out of memory (OOMKilled). Set a higher memory limit in the KvCluster's " +
                "spec.snapshots.resources, which applies to restores and other backup Jobs too. For a snapshot, " +
                "spec.upgrade.resources or the KvSnapshot's own spec.resources may override that field";
        }

        if (ParseMessage(state?.Terminated?.Message)?.Error is { } error)
            return error;
        if (state?.Terminated is { ExitCode: not 0 } ended)
        {
            string text = ContainerError.Of(ended.Message);
            if (text.Length == 0)
                return $"its container exited with code {ended.ExitCode} ({ended.Reason})";
            return text.StartsWith(ErrorPrefix, StringComparison.Ordinal) ? text[ErrorPrefix.Length..] : text;
        }

        if (state?.Waiting is { Reason: not (null or "ContainerCreating" or "PodInitializing") } waiting)
            return $"its pod cannot start ({waiting.Reason}): {PullError.Of(pod) ?? waiting.Message}".TrimEnd(':', ' ');

        V1PodCondition? unscheduled =
            pod.Status.Conditions?.FirstOrDefault(each => each is { Type: "PodScheduled", Status: "False" });
        return unscheduled is null ? null : $"its pod cannot be scheduled: {unscheduled.Message}";
    }

    /// <summary>Parses the JSON result that kv-node writes as a container's termination message. Returns null if the
    /// message is empty or is something else, such as the end of a log.</summary>
    private static Message? ParseMessage(string? text)
    {
        try
        {
            return string.IsNullOrEmpty(text) ? null : JsonSerializer.Deserialize<Message>(text, MessageOptions);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>The JSON object that kv-node writes as its termination message.</summary>
    private sealed record Message(
        long? Revision,
        long? Size,
        string? Sha256,
        bool? Verified,
        string? Error,
        string? Reason,
        string? Owner,
        bool? Locked,
        DateTimeOffset? LockedUntil)
    {
        public JobFailure Failure() => Enum.TryParse(Reason, out JobFailure known) ? known : JobFailure.Other;

        /// <summary>Returns the owner that is recorded beside a backup file, if the Job failed because the file belongs
        /// to that other owner; otherwise null. The owner is accepted only if it is a plain word, because the value
        /// comes from the bucket and becomes an argument of the next Job.</summary>
        public string? OtherOwner() => Owner is not null && SafeWord.IsValid(Owner) ? Owner : null;
    }
}
