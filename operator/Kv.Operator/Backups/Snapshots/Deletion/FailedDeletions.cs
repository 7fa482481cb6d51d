using k8s;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Problems;

namespace Kv.Operator.Backups.Snapshots.Deletion;

/// <summary>Passes on the events about snapshots, and remembers from them which files cannot be deleted, for their
/// clusters' lists of problems. No status can hold that fact, because the KvSnapshot is usually gone by then. Each
/// retry of a deletion publishes its event again, so a restarted operator soon knows the same.</summary>
internal sealed class FailedDeletions(ISnapshotEvents events, TimeProvider clock) : ISnapshotEvents
{
    /// <summary>A failure that is not reported again within this time has ended, for example because a person has
    /// deleted its Job. Failed deletions are retried after ten minutes at most.</summary>
    private static readonly TimeSpan KeptFor = TimeSpan.FromMinutes(15);

    private readonly Dictionary<(string Namespace, string Cluster), SortedDictionary<string, Failure>> _failures = [];

    public void Publish(IKubernetesObject<V1ObjectMeta> about, bool isWarning, string reason, string message)
    {
        events.Publish(about, isWarning, reason, message);
        (string, string) cluster = (about.Namespace(), about is V1KvSnapshot file ? file.Spec.Cluster : about.Name());
        lock (_failures)
        {
            if (reason is "DeletionFailed" or "DeletionBlocked")
            {
                Array.ForEach([.. _failures.Keys], DropExpired);
                _failures.TryAdd(cluster, [with(StringComparer.Ordinal)]);
                _failures[cluster][about.Name()] = new Failure(message, clock.GetUtcNow());
            }
            else if (reason is "SnapshotDeleted" or "SnapshotRetained" or "DeletionWaiting")
            {
                _failures.GetValueOrDefault(cluster)?.Remove(about.Name());
            }
        }
    }

    /// <summary>Describes one of the cluster's failed deletions; null if there is none.</summary>
    public Assessment? Find(V1KvCluster cluster)
    {
        (string, string) key = (cluster.Namespace(), cluster.Name());
        lock (_failures)
        {
            DropExpired(key);
            return _failures.GetValueOrDefault(key)?.First() is (var name, { Message: var message })
                ? Assessment.Problem(ObservedKinds.DeletionFailed.Reason, $"{name}: {message}")
                : null;
        }
    }

    private void DropExpired((string, string) cluster)
    {
        if (!_failures.TryGetValue(cluster, out SortedDictionary<string, Failure>? failures))
            return;
        foreach (string name in failures.Keys.Where(name => clock.GetUtcNow() - failures[name].At > KeptFor).ToArray())
            failures.Remove(name);
        if (failures.Count == 0)
            _failures.Remove(cluster);
    }

    private sealed record Failure(string Message, DateTimeOffset At);
}
