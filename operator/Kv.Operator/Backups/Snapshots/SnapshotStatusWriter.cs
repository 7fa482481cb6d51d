using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Snapshots;

/// <summary>Writes a snapshot's status and its <see cref="SnapshotRecord"/>, and publishes their events.</summary>
internal sealed class SnapshotStatusWriter(IKubernetesClient client, ISnapshotEvents events, TimeProvider clock)
{
    /// <summary>Saves a KvSnapshot's status with the given phase, reason and message, and returns the saved object. The
    /// other fields keep their stored values.</summary>
    /// <param name="fill">Sets further fields of the status before it is saved.</param>
    public Task<V1KvSnapshot> ReportAsync(
        V1KvSnapshot snapshot,
        string phase,
        string reason,
        string message,
        CancellationToken cancellationToken,
        Action<KvSnapshotStatus>? fill = null)
    {
        KvSnapshotStatus status = SnapshotReport.Make(snapshot, phase, reason, message, clock.GetUtcNow());
        fill?.Invoke(status);
        return WriteAsync(snapshot, status, cancellationToken);
    }

    /// <summary>Writes a KvSnapshot's status with the given phase, reason and message. All other fields come from
    /// <paramref name="facts"/>, whereas <see cref="ReportAsync"/> keeps them from the stored status.</summary>
    public Task<V1KvSnapshot> ReplaceAsync(
        V1KvSnapshot snapshot,
        KvSnapshotStatus facts,
        string phase,
        string reason,
        string message,
        CancellationToken cancellationToken)
    {
        var source = new V1KvSnapshot { Metadata = snapshot.Metadata, Status = facts };
        return WriteAsync(
            snapshot, SnapshotReport.Make(source, phase, reason, message, clock.GetUtcNow()), cancellationToken);
    }

    /// <summary>Sets the phase Done, and copies the Job's result into the KvSnapshot's status.</summary>
    /// <param name="answer">The result that the Job has reported, such as the file's revision, size and
    /// checksum.</param>
    /// <param name="message">The status message, which is used only if the Job has verified the snapshot.</param>
    public Task<V1KvSnapshot> FinishAsync(
        V1KvSnapshot snapshot, JobResult answer, string message, CancellationToken cancellationToken)
    {
        (string reason, string text) = answer.IsVerified
            ? ("Verified", message)
            : (SnapshotReport.Unconfirmed, SnapshotReport.UnconfirmedMessage);
        return ReportAsync(snapshot, SnapshotReport.Done, reason, text, cancellationToken, status =>
        {
            status.Revision = answer.Revision;
            status.Size = answer.Size;
            status.Sha256 = answer.Sha256;
            status.LockedUntil = answer.LockedUntil;
            status.Verified = answer.IsVerified;
            status.Reverified = status.Restored;
            status.Location = SnapshotStorage.Of(snapshot).Location;
        });
    }

    /// <summary>Saves a KvSnapshot's status if it has changed, and publishes an event if its reason is new. The status
    /// is then also copied into an annotation, because backup tools keep annotations but drop the status.</summary>
    /// <returns>The KvSnapshot as it is stored afterwards.</returns>
    public async Task<V1KvSnapshot> WriteAsync(
        V1KvSnapshot snapshot, KvSnapshotStatus status, CancellationToken cancellationToken)
    {
        if (!SnapshotReport.AreEqual(snapshot.Status, status))
        {
            string? previousReason = SnapshotReport.ReasonOf(snapshot);
            V1KvSnapshot changed = KubernetesJson.Clone(snapshot);
            changed.Status = status;
            snapshot = await client.PatchStatusAsync(snapshot, changed, cancellationToken);
            if (SnapshotReport.ReasonOf(snapshot) is { } reason && reason != previousReason)
            {
                bool isWarning = status.Phase is SnapshotReport.Pending or SnapshotReport.Failed ||
                    reason == SnapshotReport.Unconfirmed;
                events.Publish(snapshot, isWarning, reason, status.Message ?? "");
            }
        }

        if (SnapshotRecord.UpdateOf(snapshot) is not { } record)
            return snapshot;
        V1KvSnapshot recorded = KubernetesJson.Clone(snapshot);
        recorded.SetAnnotation(SnapshotNames.Record, record);
        try
        {
            return await client.PatchAsync(snapshot, recorded, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsForbidden || exception.IsInvalid)
        {
            // A policy that forbids the annotation must not stop backups. If the KvSnapshot is later restored without
            // its record, a Job rebuilds the status from the file.
            return snapshot;
        }
    }
}
