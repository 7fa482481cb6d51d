using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>Builds and interprets a snapshot's status. Phases and reasons are documented in the README; users alert on
/// them.</summary>
public static class SnapshotReport
{
    public const string Pending = "Pending";
    public const string Running = "Running";
    public const string Verifying = "Verifying";
    public const string Done = "Done";
    public const string Failed = "Failed";

    /// <summary>The reason of a snapshot that is done, but not verified.</summary>
    public const string Unconfirmed = "Unconfirmed";

    public const string UnconfirmedMessage =
        "The snapshot is whole and stored, but no member has confirmed its hash. The log of its Job says why. " +
        "Take another snapshot, and restore this one only if you have no verified one that is recent enough.";

    /// <summary>The message of a running snapshot whose Job has a problem.</summary>
    public static string DescribeProblem(V1Job job, string problem) =>
        $"The Job {job.Name()} has not succeeded yet: {problem}";

    /// <summary>The message of the event DeletionWaiting.</summary>
    public static string Locked(V1KvSnapshot snapshot, DateTime? until) =>
        $"The bucket locks the file {SnapshotStorage.Of(snapshot).Location}" +
        $"{(until is null ? "" : $" until {until:u}")}. It will be deleted when the lock ends.";

    /// <summary>Whether the snapshot is in a terminal phase.</summary>
    public static bool IsOver(V1KvSnapshot snapshot) => snapshot.Status?.Phase is Done or Failed;

    /// <summary>Whether the snapshot is complete and verified.</summary>
    public static bool IsGood(V1KvSnapshot snapshot) => snapshot.Status is { Phase: Done, Verified: true };

    /// <summary>Whether the snapshot's file is whole, but its hash could not be compared with a member's.</summary>
    public static bool IsUnconfirmed(V1KvSnapshot snapshot) => snapshot.Status is { Phase: Done, Verified: false };

    public static bool IsWhole(V1KvSnapshot snapshot) => IsGood(snapshot) || IsUnconfirmed(snapshot);

    /// <summary>Whether a Job has verified the file for this very object. A restored status may be outdated or made
    /// up.</summary>
    public static bool IsProven(V1KvSnapshot snapshot) =>
        IsGood(snapshot) && snapshot.Status is { Restored: not true } or { Reverified: true };

    /// <summary>Whether the snapshot has not started and its destination, which is immutable, differs from the desired
    /// one.</summary>
    public static bool HasOutdatedDestination(V1KvSnapshot snapshot, SnapshotDestination destination) =>
        snapshot.Status is not ({ StartedAt: not null } or { Restored: true }) && !IsOver(snapshot) &&
        KubernetesJson.Serialize(snapshot.Spec.Destination) != KubernetesJson.Serialize(destination);

    public static KvSnapshotStatus Make(
        V1KvSnapshot snapshot, string phase, string reason, string message, DateTimeOffset now)
    {
        KvSnapshotStatus status = KubernetesJson.Clone(snapshot.Status ?? new KvSnapshotStatus());
        status.Phase = phase;
        status.Message = message;
        status.JobProblem = null;
        status.ObservedGeneration = snapshot.Generation();

        // A snapshot can fail without starting, and then has no file. An old file must not look recent.
        bool isRestored = status.Restored == true;
        if (phase is not (Pending or Failed) && !isRestored)
            status.StartedAt ??= now.UtcDateTime;
        if (phase is Done or Failed)
            status.CompletedAt ??= isRestored ? status.StartedAt : now.UtcDateTime;

        V1Condition Say(string type, string value) => StatusWriter.Condition(
            status.Conditions, type, new Assessment(value, reason, message), now.UtcDateTime, snapshot.Generation());

        // Without Stalled, Helm and Flux would wait for a failed snapshot until their timeout.
        bool isStalled = phase == Failed || reason == Unconfirmed;
        V1Condition ready = Say("Ready", phase == Done && !isStalled ? "True" : "False");
        status.Conditions = ConditionList.Replace(
            status.Conditions,
            each => each.Type is "Ready" or "Stalled",
            isStalled ? [ready, Say("Stalled", "True")] : [ready]);
        return status;
    }

    /// <summary>When the snapshot started waiting; null before its first reconcile.</summary>
    public static DateTime? SinceOf(V1KvSnapshot snapshot) => ReadyOf(snapshot)?.LastTransitionTime;

    public static string? ReasonOf(V1KvSnapshot snapshot) => ReadyOf(snapshot)?.Reason;

    public static bool AreEqual(KvSnapshotStatus? left, KvSnapshotStatus right) =>
        left is not null && KubernetesJson.Serialize(left) == KubernetesJson.Serialize(right);

    /// <summary>The snapshot's completion time, or else its creation time. That says nothing about the age of a
    /// restored snapshot, except that its file is older.</summary>
    public static DateTime TimeOf(V1KvSnapshot snapshot) => snapshot.Status?.Restored == true
        ? new[] { snapshot.Status.CompletedAt ?? DateTime.UnixEpoch, snapshot.CreationTimestamp() }.Min()!.Value
        : snapshot.Status?.CompletedAt ?? snapshot.CreationTimestamp() ?? DateTime.UnixEpoch;

    private static V1Condition? ReadyOf(V1KvSnapshot snapshot) =>
        snapshot.Status?.Conditions?.FirstOrDefault(each => each.Type == "Ready");
}
