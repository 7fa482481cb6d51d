using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Informers;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Deletion;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Feeds one operator process the deletions in a <see cref="MemoryApi"/> from now on.</summary>
internal sealed class WatchedDeletions(MemoryApi api, ISnapshotEvents events, TimeProvider clock)
{
    private int _seen = api.Journal.Count;

    public DeletionWatch Watch { get; } = new(api, events, new OperatorDefaults(), clock);

    /// <summary>Whether deletions are found only by listing again, as after an expired watch.</summary>
    public bool MissesEvents { get; set; }

    /// <summary>Creates the CRDs, or replaces them with new ones.</summary>
    public static void Define(MemoryApi api)
    {
        foreach (string plural in new[] { "kvclusters", "kvsnapshots" })
            api.Add(new V1CustomResourceDefinition { Metadata = new() { Name = $"{plural}.{Names.Group}" } });
    }

    public async Task StepAsync()
    {
        for (; _seen < api.Journal.Count; _seen++)
        {
            if (api.Journal[_seen] is not (var key, null))
                continue;
            object? last = api.Journal.Take(_seen).Last(entry => entry.Key == key).Object;
            Report(last as V1KvCluster);
            Report(last as V1KvSnapshot);
        }

        await Watch.AdvanceAsync(CancellationToken.None);
        foreach (V1Job job in api.All<V1Job>())
            await Watch.Snapshots.FollowAsync(job, CancellationToken.None);
    }

    private void Report<TEntity>(TEntity? last)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        if (last is not null)
            Watch.Observe(new EntityChange<TEntity>(WatchEventType.Deleted, last, last) { IsTombstone = MissesEvents });
    }
}
