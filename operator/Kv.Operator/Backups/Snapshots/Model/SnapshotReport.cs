using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>Builds and interprets a KvSnapshot's status. The phases and reasons are documented, and users alert on
/// them.</summary>
public static class SnapshotReport
{
    public const string Pending = SnapshotPhases.Pending;
    public const string Running = SnapshotPhases.Running;
    public const string Verifying = SnapshotPhases.Verifying;
    public const string Done = SnapshotPhases.Done;
    public const string Failed = SnapshotPhases.Failed;

    /// <summary>The condition reason of a snapshot that is stored completely, but whose hash no member has
    /// confirmed.</summary>
    public const string Unconfirmed = "Unconfirmed";

    public const string UnconfirmedMessage =
        "The snapshot is whole and stored, but no member has confirmed its hash. The log of its Job says why. " +
        "Take another snapshot, and restore this one only if you have no verified one that is recent enough.";

    /// <summary>The message of a running snapshot whose Job has a problem.</summary>
    public static string DescribeProblem(V1Job job, string problem) =>
        $"The Job {job.Name()} has not succeeded yet: {problem}";

    /// <summary>Builds the message of the event DeletionWaiting, which says that the bucket still locks the
    /// file.</summary>
    public static string Locked(V1KvSnapshot snapshot, DateTime? until) =>
        $"The bucket locks the file {SnapshotStorage.Of(snapshot).Location}" +
        $"{(until is null ? "" : $" until {until:u}")}. It will be deleted when the lock ends.";

    /// <summary>Whether the snapshot is in a terminal phase.</summary>
    public static bool IsOver(V1KvSnapshot snapshot) => snapshot.Status?.Phase is Done or Failed;

    /// <summary>Whether the snapshot is complete and verified.</summary>
    public static bool IsGood(V1KvSnapshot snapshot) => snapshot.Status is { Phase: Done, Verified: true };

    /// <summary>Whether the snapshot's file is whole, but its hash could not be compared with a member's.</summary>
    public static bool IsUnconfirmed(V1KvSnapshot snapshot) => snapshot.Status is { Phase: Done, Verified: false };

    /// <summary>Whether the snapshot's file was stored completely, whether or not a member has confirmed its
    /// hash.</summary>
    public static bool IsWhole(V1KvSnapshot snapshot) => IsGood(snapshot) || IsUnconfirmed(snapshot);

    /// <summary>Whether a Job of this KvSnapshot object has verified the file. A status that was restored from a backup
    /// is not enough, because it may be outdated or forged.</summary>
    public static bool IsProven(V1KvSnapshot snapshot) =>
        IsGood(snapshot) && snapshot.Status is { Restored: not true } or { Reverified: true };

    /// <summary>Whether a KvSnapshot has not started yet and names a destination other than the desired one. A
    /// KvSnapshot's destination is immutable, so only a new KvSnapshot can correct it.</summary>
    public static bool HasOutdatedDestination(V1KvSnapshot snapshot, SnapshotDestination destination)
    {
        bool hasStarted = snapshot.Status is { StartedAt: not null } or { Restored: true };
        if (hasStarted || IsOver(snapshot))
            return false;
        return KubernetesJson.Serialize(snapshot.Spec.Destination) != KubernetesJson.Serialize(destination);
    }

    /// <summary>Builds a KvSnapshot's next status, without saving it. The result is a copy of the present status with
    /// the given phase and message, and with the times and the conditions Ready and Stalled that follow from
    /// them.</summary>
    public static KvSnapshotStatus Make(
        V1KvSnapshot snapshot, string phase, string reason, string message, DateTimeOffset now)
    {
        KvSnapshotStatus status = KubernetesJson.Clone(snapshot.Status ?? new KvSnapshotStatus());
        status.Phase = phase;
        status.Message = message;
        (status.JobProblem, status.JobLacksImage) = (null, null);
        status.ObservedGeneration = snapshot.Generation();

        // A snapshot that fails without starting gets no start time, because it has no file. A restored snapshot never
        // gets the present time, because its old file would then look recent.
        bool isRestored = status.Restored == true;
        if (phase is not (Pending or Failed) && !isRestored)
            status.StartedAt ??= now.UtcDateTime;
        if (phase is Done or Failed)
            status.CompletedAt ??= isRestored ? status.StartedAt : now.UtcDateTime;

        V1Condition MakeCondition(string type, string value) => StatusWriter.Condition(
            status.Conditions, type, new Assessment(value, reason, message), now.UtcDateTime, snapshot.Generation());

        // Without the condition Stalled, Helm and Flux would wait for a failed snapshot until their timeout.
        bool isStalled = phase == Failed || reason == Unconfirmed;
        V1Condition ready = MakeCondition("Ready", phase == Done && !isStalled ? "True" : "False");
        status.Conditions = ConditionList.Replace(
            status.Conditions,
            each => each.Type is "Ready" or "Stalled",
            isStalled ? [ready, MakeCondition("Stalled", "True")] : [ready]);
        return status;
    }

    /// <summary>Returns when the KvSnapshot's Ready condition last changed its status, which for a pending snapshot is
    /// when it began to wait. The result is null before the first reconcile.</summary>
    public static DateTime? SinceOf(V1KvSnapshot snapshot) => ReadyOf(snapshot)?.LastTransitionTime;

    public static string? ReasonOf(V1KvSnapshot snapshot) => ReadyOf(snapshot)?.Reason;

    public static bool AreEqual(KvSnapshotStatus? left, KvSnapshotStatus right) =>
        left is not null && KubernetesJson.Serialize(left) == KubernetesJson.Serialize(right);

    /// <summary>Returns the time that counts for a snapshot's age: its completion time, or else the object's creation
    /// time. The creation time of a restored KvSnapshot is only an upper limit, because the file is older than the
    /// object. Such a snapshot counts as very old if its completion time is unknown.</summary>
    public static DateTime TimeOf(V1KvSnapshot snapshot)
    {
        DateTime? completedAt = snapshot.Status?.CompletedAt;
        DateTime? createdAt = snapshot.CreationTimestamp();
        if (snapshot.Status?.Restored == true)
            return new[] { completedAt ?? DateTime.UnixEpoch, createdAt }.Min()!.Value;
        return completedAt ?? createdAt ?? DateTime.UnixEpoch;
    }

    private static V1Condition? ReadyOf(V1KvSnapshot snapshot) =>
        snapshot.Status?.Conditions?.FirstOrDefault(each => each.Type == "Ready");
}
