using System.Collections.Concurrent;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots;
using Kv.Operator.Backups.Snapshots.Model;

namespace Kv.Operator.Hosting.Caches;

/// <summary>Keeps the caches small. Whatever changes or deletes something reads its objects from the API server, so a
/// cached object needs only what decides that nothing is to be done, and what the metrics and the page show.</summary>
internal sealed class CacheShrinker
{
    private const int SharedMax = 10_000;

    /// <summary>It exists only in the cache. A colon keeps the API server from accepting it in a real object.
    /// </summary>
    private const string SettledAnnotation = "cache:settled";

    private static readonly Dictionary<string, string> OnlySettled = new() { [SettledAnnotation] = "" };

    private readonly ConcurrentDictionary<(Type Type, string Json), object> _shared = new();

    /// <summary>Whether a cached snapshot was finished and up to date; see <see cref="SnapshotReconciler.IsSettled"/>.
    /// </summary>
    public static bool IsSettled(V1KvSnapshot cached) => cached.GetAnnotation(SettledAnnotation) is not null;

    /// <summary>Each cluster keeps dozens of finished snapshots, which differ in little but their names and times.
    /// </summary>
    public void Shrink(V1KvSnapshot snapshot)
    {
        if (!SnapshotReconciler.IsSettled(snapshot) || snapshot.DeletionTimestamp() is not null)
            return;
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
