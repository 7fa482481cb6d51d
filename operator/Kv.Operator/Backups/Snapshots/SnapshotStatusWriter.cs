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

    /// <summary>Like <see cref="ReportAsync"/>, but builds on <paramref name="facts"/> instead of the stored
    /// status.</summary>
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

    /// <param name="message">The message for a verified snapshot.</param>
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

    public async Task<V1KvSnapshot> WriteAsync(
        V1KvSnapshot snapshot, KvSnapshotStatus status, CancellationToken cancellationToken)
    {
        if (!SnapshotReport.AreEqual(snapshot.Status, status))
        {
            string? before = SnapshotReport.ReasonOf(snapshot);
            V1KvSnapshot changed = KubernetesJson.Clone(snapshot);
            changed.Status = status;
            snapshot = await client.PatchStatusAsync(snapshot, changed, cancellationToken);
            if (SnapshotReport.ReasonOf(snapshot) is { } reason && reason != before)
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
            return snapshot; // A policy must not stop backups. Without the record, a Job reads the file.
        }
    }
}
