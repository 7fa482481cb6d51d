using System.Text.Json;
using k8s.Models;
using Kv.Operator.Members.EarlierReleases;
using Kv.Operator.Resources.Pods;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Resources.Jobs;

/// <summary>The result reported by a snapshot Job's pods.</summary>
/// <param name="Revision">Null if no pod has taken the snapshot; the size and hash are then null too.</param>
/// <param name="Problem">Why the Job is stuck or has failed; null if no problem is known.</param>
public sealed record JobResult(long? Revision, long? Size, string? Sha256, bool IsVerified, string? Problem)
{
    private const string ErrorPrefix = "Error: ";

    private static readonly JsonSerializerOptions Form = new() { PropertyNameCaseInsensitive = true };

    /// <summary>Whether our container exited with code 0. With a sidecar, the Job never completes.</summary>
    public bool HasSucceeded { get; private init; }

    public bool HasPods { get; private init; }

    public bool HasStarted { get; private init; }

    /// <summary>When the newest pod was created, or evicted; null without pods.</summary>
    public DateTime? AttemptSince { get; private init; }

    /// <summary>Since when none of the Job's containers has run; null while one runs.</summary>
    public DateTime? IdleSince { get; private init; }

    /// <summary>When the container that runs now has started; null if none runs.</summary>
    public DateTime? RunningSince { get; private init; }

    /// <summary>The message of the container that succeeded; null if none has.</summary>
    public string? Output { get; private init; }

    /// <summary>Whether our container has exited in any pod, except an evicted one that the Job replaces.</summary>
    public bool HasEnded { get; private init; }

    /// <summary>Why kv-node has failed in the last attempt; null if it has reported no error.</summary>
    public JobFailure? Failure { get; private init; }

    /// <summary>The owner of the file that the command found; null unless that is why it has failed.</summary>
    public string? OtherOwner { get; private init; }

    /// <summary>Whether a deletion did not happen, because the bucket still protects the file.</summary>
    public bool IsLocked { get; private init; }

    /// <summary>The end of the file's lock; null if there is none, or if it is not known.</summary>
    public DateTime? LockedUntil { get; private init; }

    /// <summary>A pod in which our container has exited while a sidecar still runs.</summary>
    public V1Pod? LingeringPod { get; private init; }

    /// <param name="warnings">Warning events of the namespace.</param>
    public static JobResult Of(IEnumerable<V1Pod> pods, V1Job job, IEnumerable<Corev1Event> warnings)
    {
        V1Pod[] own = [.. pods.Where(pod => pod.IsOwnedBy(job)).OrderBy(pod => pod.CreationTimestamp())];
        V1Pod? succeeded = own.FirstOrDefault(pod => StateOf(pod)?.Terminated is { ExitCode: 0 });
        Message? result = succeeded is null ? null : Read(StateOf(succeeded)!.Terminated!.Message);
        V1Pod[] counted = [.. own.Where(pod => job.Spec?.PodFailurePolicy is null || EvictionOf(pod) is null)];
        string? problem = (own, counted) switch
        {
            ([], _) => LastWarning(warnings, job.Uid(), "its pod cannot be created"),
            (_, []) => $"its pod was evicted ({EvictionOf(own[^1])!.Reason}), and has no replacement yet",
            _ => counted.Select(pod => ProblemOf(pod) ?? WarningOf(pod, warnings)).OfType<string>().LastOrDefault(),
        };
        Message? error = counted.Select(pod => Read(StateOf(pod)?.Terminated?.Message))
            .LastOrDefault(message => message?.Error is not null);
        return new JobResult(result?.Revision, result?.Size, result?.Sha256, result?.Verified == true, problem)
        {
            HasSucceeded = succeeded is not null,
            IsLocked = result?.Locked == true,
            LockedUntil = result?.LockedUntil?.UtcDateTime,
            HasPods = own.Length > 0,
            HasStarted = own.Any(pod => StateOf(pod) is { Running: not null } or { Terminated: not null }),
            Output = succeeded is null ? null : StateOf(succeeded)!.Terminated!.Message,
            AttemptSince = own.Max(pod => EvictionOf(pod)?.LastTransitionTime ?? pod.CreationTimestamp()),
            IdleSince = IdleSinceOf(job, own),
            RunningSince = own.Where(pod => pod.DeletionTimestamp() is null)
                .Max(pod => StateOf(pod)?.Running?.StartedAt),
            HasEnded = counted.Any(pod => StateOf(pod)?.Terminated is not null),
            Failure = error?.FailureOf(job),
            OtherOwner = error?.OtherOwner(),
            LingeringPod = own.FirstOrDefault(IsLingering),
        };
    }

    /// <summary>Reads the JSON that a kv-node command has printed; null if it is something else.</summary>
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

    private static V1ContainerState? StateOf(V1Pod pod) =>
        pod.Status.ContainerStatuses?.FirstOrDefault(each => each.Name == ToolPod.Container)?.State;

    // A pod on a dead node seems to run, until Kubernetes marks it for deletion.
    private static DateTime? IdleSinceOf(V1Job job, V1Pod[] pods) =>
        pods.Any(pod => StateOf(pod)?.Running is not null && pod.DeletionTimestamp() is null)
            ? null
            : pods.Select(pod => StateOf(pod)?.Terminated?.FinishedAt ?? pod.DeletionTimestamp())
                .Concat(pods.Select(pod => pod.CreationTimestamp())).Append(job.CreationTimestamp()).Max();

    internal static V1PodCondition? EvictionOf(V1Pod pod) =>
        pod.Status.Conditions?.FirstOrDefault(each => each is { Type: ToolJob.Disruption, Status: "True" });

    private static bool IsLingering(V1Pod pod) =>
        pod.DeletionTimestamp() is null && StateOf(pod)?.Terminated is not null &&
        pod.Status.ContainerStatuses!.Any(each => each.State?.Terminated is null);

    /// <summary>Only events report a volume that cannot be attached or mounted.</summary>
    private static string? WarningOf(V1Pod pod, IEnumerable<Corev1Event> warnings) =>
        StateOf(pod) is null or { Waiting: not null } ? LastWarning(warnings, pod.Uid(), "its pod cannot start") : null;

    private static string? LastWarning(IEnumerable<Corev1Event> warnings, string uid, string effect) =>
        warnings.Where(each => each.InvolvedObject.Uid == uid)
            .Where(each => each.Reason is not ("FailedScheduling" or "BackoffLimitExceeded" or "DeadlineExceeded"))
            .MaxBy(each => each.LastTimestamp ?? each.EventTime) is { } last
            ? $"{effect} ({last.Reason}): {last.Message}"
            : null;

    private static string? ProblemOf(V1Pod pod)
    {
        V1ContainerState? state = StateOf(pod);
        if (pod.Status is { Phase: "Failed", Message.Length: > 0 })
            return $"its pod was stopped ({pod.Status.Reason}): {pod.Status.Message}";
        if (state?.Terminated?.Reason == "OOMKilled")
            return "its container ran out of memory (OOMKilled). Raise the memory limit in the snapshot's resources";
        if (Read(state?.Terminated?.Message)?.Error is { } error)
            return error;
        if (state?.Terminated is { ExitCode: not 0 } ended)
        {
            return ContainerError.Of(ended.Message) is { Length: > 0 } text
                ? text[(text.StartsWith(ErrorPrefix, StringComparison.Ordinal) ? ErrorPrefix.Length : 0)..]
                : $"its container exited with code {ended.ExitCode} ({ended.Reason})";
        }

        if (state?.Waiting is { Reason: not (null or "ContainerCreating" or "PodInitializing") } waiting)
            return $"its pod cannot start ({waiting.Reason}): {PullError.Of(pod) ?? waiting.Message}".TrimEnd(':', ' ');
        return pod.Status.Conditions?
            .FirstOrDefault(each => each is { Type: "PodScheduled", Status: "False" }) is { } unscheduled
            ? $"its pod cannot be scheduled: {unscheduled.Message}"
            : null;
    }

    private static Message? Read(string? text)
    {
        try
        {
            return string.IsNullOrEmpty(text) ? null : JsonSerializer.Deserialize<Message>(text, Form);
        }
        catch (JsonException)
        {
            return null;
        }
    }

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
        public JobFailure FailureOf(V1Job job)
        {
            if (Reason is null)
                return JobPhrases.ReasonOf(Error ?? "", job.Spec?.Template.Spec.Containers[0].Args ?? []);
            return Enum.TryParse(Reason, out JobFailure known) ? known : JobFailure.Other;
        }

        public string? OtherOwner()
        {
            if (Reason is null)
                return JobPhrases.OwnerIn(Error ?? "");

            // The owner comes from the bucket, and becomes an argument of the next Job.
            return Owner is not null && SafeWord.IsValid(Owner) ? Owner : null;
        }
    }
}
