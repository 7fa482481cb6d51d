using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.Snapshots;

/// <summary>Selects the scheduled snapshots to delete. A verified snapshot expires when no retention rule keeps it. The
/// newest verified snapshot, locked ones and all unfinished ones are always kept. The last three failed snapshots are
/// kept for diagnosis.</summary>
public static class Retention
{
    private const int FailedMax = 3;

    public static IReadOnlyList<V1KvSnapshot> Expired(
        IEnumerable<V1KvSnapshot> snapshots, SnapshotRetention? retention, DateTimeOffset now)
    {
        V1KvSnapshot[] over =
        [
            .. snapshots.Where(each => SnapshotReport.IsOver(each) && each.DeletionTimestamp() is null)
                .OrderByDescending(TimeOf).ThenByDescending(each => each.Name(), StringComparer.Ordinal),
        ];
        IEnumerable<V1KvSnapshot> failed = over.Where(each => !SnapshotReport.IsGood(each)).Skip(FailedMax);
        if (retention is null or { KeepLast: null, KeepFor: null })
            return [.. failed];

        DateTime? oldest = DurationText.Parse(retention.KeepFor) is { } span ? (now - span).UtcDateTime : null;
        IEnumerable<V1KvSnapshot> good = over.Where(SnapshotReport.IsGood)
            .Skip(Math.Max(1, retention.KeepLast ?? 1))
            .Where(each => (oldest is null || TimeOf(each) < oldest) && !(each.Status.LockedUntil >= now.UtcDateTime));
        return [.. failed, .. good];
    }

    /// <summary>The snapshot's completion time, or else its creation time. That says nothing about the age of a
    /// restored snapshot.</summary>
    public static DateTime TimeOf(V1KvSnapshot snapshot) => snapshot.Status?.CompletedAt ??
        (snapshot.Status?.Restored == true ? null : snapshot.CreationTimestamp()) ?? DateTime.UnixEpoch;
}
