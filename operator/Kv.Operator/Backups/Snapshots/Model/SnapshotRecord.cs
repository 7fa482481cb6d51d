using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>A copy of a snapshot's status in an annotation. Backup tools keep annotations, but drop the status and the
/// UID. Users can write annotations too, so a record counts only for the KvSnapshot and the file that it describes.
/// </summary>
/// <param name="Uid">The KvSnapshot that the record was written on.</param>
/// <param name="Namespace">The namespace in which the snapshot was taken. Copies keep it.</param>
/// <param name="Subject">The KvSnapshot's name, cluster and destination.</param>
/// <param name="Reason">Why the snapshot failed; null if it did not.</param>
internal sealed record SnapshotRecord(
    string Uid, string Namespace, string Subject, string? Reason, KvSnapshotStatus Status)
{
    /// <returns>Null if the snapshot has no valid record.</returns>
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

    /// <returns>The annotation's new value; null if it is up to date or the snapshot has not started.</returns>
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
        (status.Conditions, status.ObservedGeneration, status.JobProblem, status.AccessHash) = (null, null, null, null);
        string json = KubernetesJson.Serialize(new SnapshotRecord(
            snapshot.Uid(),
            Read(snapshot)?.Namespace ?? snapshot.Namespace() ?? "",
            SubjectOf(snapshot),
            hasFailed ? SnapshotReport.ReasonOf(snapshot) : null,
            status));
        return json == snapshot.GetAnnotation(SnapshotNames.Record) ? null : json;
    }

    /// <summary>Whether the status must be rebuilt, or the user asks for that.</summary>
    public static bool AwaitsAdoption(V1KvSnapshot snapshot) =>
        RecordToRestore(snapshot) is not null || (snapshot.Status?.Restored != true &&
            snapshot.Status?.Phase is null or SnapshotReport.Pending or SnapshotReport.Failed &&
            snapshot.GetAnnotation(SnapshotNames.UseExistingFile) == "true");

    public static SnapshotRecord? RecordToRestore(V1KvSnapshot snapshot) =>
        Read(snapshot) is { } record &&
        (snapshot.Status?.Phase is null || (record.Uid != snapshot.Uid() && snapshot.Status.Restored != true))
            ? record
            : null;

    private static string SubjectOf(V1KvSnapshot snapshot) =>
        $"{snapshot.Spec.Cluster}/{snapshot.Name()} in {AllowedDestinations.Describe(snapshot.Spec.Destination)}";

    // These values become container arguments, in which Kubernetes would expand $(NAME) from a Secret.
    private bool Describes(V1KvSnapshot snapshot) =>
        Subject == SubjectOf(snapshot) && Status is not null && Namespace is not null &&
        new[] { Namespace, Reason, Status.Owner, Status.Sha256, Status.ClusterId }.Concat(Status.Recipients ?? [])
            .All(each => each is null || SafeWord.IsValid(each)) &&
        (Status.Location is null || SnapshotStorage.CanBeAt(snapshot, Namespace, Status.Location));
}
