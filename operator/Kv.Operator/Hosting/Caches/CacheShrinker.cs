using System.Collections.Concurrent;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots;
using Kv.Operator.Backups.Snapshots.Model;

namespace Kv.Operator.Hosting.Caches;

/// <summary>Reduces the memory that finished KvSnapshots take in the informer cache. Code that changes or deletes an
/// object first reads the object from the API server. So a cached snapshot needs only the fields that show that there
/// is nothing to do, and the fields that the metrics and the status page show.</summary>
internal sealed class CacheShrinker
{
    private const int SharedMax = 10_000;

    /// <summary>The annotation that identifies a finished KvSnapshot whose cached copy has lost its unneeded fields to
    /// save memory. The annotation exists only in the cache. Its key contains a colon, so the API server would never
    /// accept the key in a real object.</summary>
    private const string SettledAnnotation = "cache:settled";

    private static readonly Dictionary<string, string> OnlySettled = new() { [SettledAnnotation] = "" };

    private readonly ConcurrentDictionary<(Type Type, string Json), object> _shared = new();

    /// <summary>Whether the snapshot was finished and up to date when it entered the cache, so that it needed no more
    /// work from its controller. <see cref="SnapshotReconciler.IsSettled"/> has the exact rule.</summary>
    public static bool IsSettled(V1KvSnapshot cached) => cached.GetAnnotation(SettledAnnotation) is not null;

    /// <summary>Drops the annotations and most status fields of a finished snapshot, and makes the snapshot share its
    /// labels and spec with equal snapshots. The saving is large, because each cluster keeps dozens of finished
    /// snapshots, which differ in little but their names and times.</summary>
    public void Shrink(V1KvSnapshot snapshot)
    {
        if (!SnapshotReconciler.IsSettled(snapshot) || snapshot.DeletionTimestamp() is not null)
            return;

        // The one remaining annotation exists only in the cache, and marks the snapshot as needing no more work.
        snapshot.Metadata.Annotations = OnlySettled;
        snapshot.Metadata.Labels = Share(snapshot.Metadata.Labels);
        snapshot.Spec = Share(snapshot.Spec);
        KvSnapshotStatus whole = snapshot.Status;
        snapshot.Status = new KvSnapshotStatus
        {
            Phase = whole.Phase,
            Verified = whole.Verified,
            Restored = whole.Restored,
            Reverified = whole.Reverified,
            StartedAt = whole.StartedAt,
            CompletedAt = whole.CompletedAt,
            Revision = whole.Revision,
            Size = whole.Size,
            Location = whole.Location,
            Message = SnapshotReport.IsGood(snapshot) ? null : whole.Message,
        };
    }

    /// <summary>Returns one shared instance for all values that have the same type and JSON. This saves memory in the
    /// cache of snapshots. The table of instances is emptied when it reaches its limit.</summary>
    private T Share<T>(T value)
        where T : class?
    {
        if (value is null)
            return value;
        if (_shared.Count >= SharedMax)
            _shared.Clear();
        return (T)_shared.GetOrAdd((typeof(T), KubernetesJson.Serialize(value)), value);
    }
}
