using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>A copy of a KvSnapshot's status, stored in an annotation because backup tools keep annotations but drop the
/// status and the UID. Users can write annotations too, so a record counts only for the KvSnapshot and the file that it
/// describes.</summary>
/// <param name="Uid">The UID of the KvSnapshot that the record was written on.</param>
/// <param name="Namespace">The namespace in which the snapshot was taken. This value stays the same when the KvSnapshot
/// is copied into another namespace.</param>
/// <param name="Subject">The KvSnapshot's name, cluster and destination.</param>
/// <param name="Reason">Why the snapshot failed; null if it did not fail.</param>
internal sealed record SnapshotRecord(
    string Uid, string Namespace, string Subject, string? Reason, KvSnapshotStatus Status)
{
    /// <summary>Reads the copy of a KvSnapshot's status from the KvSnapshot's annotation.</summary>
    /// <returns>Null if the annotation is missing or malformed, describes another KvSnapshot, or holds unsafe
    /// values.</returns>
    public static SnapshotRecord? Read(V1KvSnapshot snapshot)
    {
        if (snapshot.GetAnnotation(SnapshotNames.Record) is not { } json)
            return null;
        try
        {
            var record = JsonSerializer.Deserialize<SnapshotRecord>(json, KubernetesJson.Options);
            return record?.Describes(snapshot) == true ? record : null;
        }
        catch (Exception exception) when (exception is JsonException or FormatException)
        {
            return null;
        }
    }

    /// <summary>Serializes the copy of a KvSnapshot's present status that its annotation should hold, so that the
    /// status survives a backup and restore of the object.</summary>
    /// <returns>The annotation's new value; null if the annotation is up to date or the snapshot has not
    /// started.</returns>
    public static string? UpdateOf(V1KvSnapshot snapshot)
    {
        bool isOver = SnapshotReport.IsOver(snapshot);
        if (!isOver && snapshot.Status?.StartedAt is null)
            return null;
        KvSnapshotStatus status = KubernetesJson.Clone(snapshot.Status!);
        bool hasFailed = status.Phase == SnapshotReport.Failed;
        status.Phase = isOver ? status.Phase : SnapshotReport.Running;
        status.Message = hasFailed ? status.Message : null;
        status.Owner ??= status.Restored == true ? null : snapshot.Uid();
        (status.Conditions, status.ObservedGeneration, status.AccessHash) = (null, null, null);
        (status.JobProblem, status.JobLacksImage) = (null, null);
        string json = KubernetesJson.Serialize(new SnapshotRecord(
            snapshot.Uid(),
            Read(snapshot)?.Namespace ?? snapshot.Namespace() ?? "",
            SubjectOf(snapshot),
            hasFailed ? SnapshotReport.ReasonOf(snapshot) : null,
            status));
        return json == snapshot.GetAnnotation(SnapshotNames.Record) ? null : json;
    }

    /// <summary>Whether a KvSnapshot's status must be rebuilt from the copy in its annotation, or from an existing
    /// file. That is the case after a backup tool has restored the object, and when the user asks to use an existing
    /// file.</summary>
    public static bool AwaitsAdoption(V1KvSnapshot snapshot)
    {
        if (RecordToRestore(snapshot) is not null)
            return true;
        if (snapshot.Status?.Restored == true)
            return false;
        bool isNeitherRunningNorDone =
            snapshot.Status?.Phase is null or SnapshotReport.Pending or SnapshotReport.Failed;
        return isNeitherRunningNorDone && snapshot.GetAnnotation(SnapshotNames.UseExistingFile) == "true";
    }

    /// <summary>Returns the copy of the status, from the KvSnapshot's annotation, with which to rebuild the status
    /// after a backup tool has restored the object.</summary>
    /// <returns>Null if the KvSnapshot has no valid copy, or if its status needs no rebuilding.</returns>
    public static SnapshotRecord? RecordToRestore(V1KvSnapshot snapshot)
    {
        if (Read(snapshot) is not { } record)
            return null;
        if (snapshot.Status?.Phase is null)
            return record;
        bool hasStatusOfOtherObject = record.Uid != snapshot.Uid() && snapshot.Status.Restored != true;
        return hasStatusOfOtherObject ? record : null;
    }

    private static string SubjectOf(V1KvSnapshot snapshot) =>
        $"{snapshot.Spec.Cluster}/{snapshot.Name()} in {AllowedDestinations.Describe(snapshot.Spec.Destination)}";

    /// <summary>Whether this copy of a status is complete, describes the given KvSnapshot, and holds only values that
    /// are safe in a Job's arguments. The copy comes from an annotation, which users can forge.</summary>
    private bool Describes(V1KvSnapshot snapshot)
    {
        if (UrlLogins.RemoveFrom(Subject ?? "") != SubjectOf(snapshot))
            return false;
        if (Status is null || Namespace is null)
            return false;

        // The record's values become container arguments, in which Kubernetes would expand $(NAME) from a Secret. A
        // forged record must not be able to reveal a Secret in that way.
        string?[] values = [Namespace, Reason, Status.Owner, Status.Sha256, Status.ClusterId];
        if (!values.Concat(Status.Recipients ?? []).All(each => each is null || SafeWord.IsValid(each)))
            return false;
        return Status.Location is null || SnapshotStorage.CanBeAt(snapshot, Namespace, Status.Location);
    }
}
