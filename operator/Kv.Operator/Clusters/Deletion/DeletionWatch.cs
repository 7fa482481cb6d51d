using System.Collections.Concurrent;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Deletion;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Clusters.Deletion;

/// <summary>Cleans up after deleted KvClusters and KvSnapshots without finalizers, which would block the deletion of
/// the CRDs once the operator is removed. Data is deleted only on positive evidence: a watch event with the object's
/// final policy, and a CRD and a namespace that have outlived the object. If the operator misses the event, the data
/// is kept.</summary>
public sealed class DeletionWatch(
    IKubernetesClient client, ISnapshotEvents events, OperatorDefaults defaults, TimeProvider clock) : IDeletionWatch
{
    private const string ClusterDefinition = $"kvclusters.{Names.Group}";
    private const string SnapshotDefinition = $"kvsnapshots.{Names.Group}";

    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AfterFailure = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan AfterDenial = TimeSpan.FromMinutes(10);

    /// <summary>Short, because a new cluster of the same name waits, and a pod on a dead node never ends.</summary>
    private static readonly TimeSpan ClusterTimeout = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan SnapshotTimeout = TimeSpan.FromDays(1);

    private readonly ConcurrentDictionary<string, Deletion> _pending = new();
    private readonly ClusterCleanup _clusters = new(client, events);
    private volatile bool _canVerify;
    private long _nextAccessCheckTicks;

    public DeletionWithoutFinalizer Snapshots { get; } = new(client, events, defaults, clock);

    /// <summary>An operator that may not read CRDs and namespaces cannot verify a deletion afterwards, so it needs
    /// finalizers. The answer never changes back to true, because an uninstall revokes the permissions one by one.
    /// </summary>
    public async Task<bool> NeedsFinalizersAsync(string @namespace, CancellationToken cancellationToken)
    {
        if (_canVerify || clock.GetUtcNow().UtcTicks < Volatile.Read(ref _nextAccessCheckTicks))
            return !_canVerify;
        try
        {
            await client.GetAsync<V1CustomResourceDefinition>(SnapshotDefinition, cancellationToken: cancellationToken);
            await client.GetAsync<V1Namespace>(@namespace, cancellationToken: cancellationToken);
            _canVerify = true;
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            Volatile.Write(ref _nextAccessCheckTicks, (clock.GetUtcNow() + AfterDenial).UtcTicks);
        }

        return !_canVerify;
    }

    public void Observe<TEntity>(EntityChange<TEntity> change)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        if (change.Type != WatchEventType.Deleted)
            return;

        // Either the finalizer has done the cleanup, or a user has removed it to skip the cleanup.
        TEntity before = change.Old ?? change.New;
        if (before.HasFinalizer(Names.Finalizer) || before.HasFinalizer(SnapshotNames.Finalizer))
            return;
        if (change.New is V1KvSnapshot snapshot && !DeletionWithFinalizer.HasFileToDelete(snapshot))
            return;
        TEntity last = KubernetesJson.Clone(change.New);
        last.Metadata.DeletionTimestamp ??= clock.GetUtcNow().UtcDateTime;
        _pending[last.Uid()] = new Deletion(last, change.IsTombstone);
    }

    public bool IsPending<TEntity>(TEntity successor)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        _pending.Any(each => each.Value.Entity is TEntity old && ObjectKey.Of(old) == ObjectKey.Of(successor));

    /// <summary>Makes one attempt at each cleanup that is due. Calls must not overlap.</summary>
    public async Task AdvanceAsync(CancellationToken cancellationToken)
    {
        foreach ((string uid, Deletion deletion) in _pending.ToArray().OrderBy(each => each.Key))
        {
            DateTimeOffset now = clock.GetUtcNow();
            if (now < deletion.DueAt)
                continue;
            deletion.EndsAt ??= now + (deletion.Entity is V1KvCluster ? ClusterTimeout : SnapshotTimeout);
            deletion.DueAt = now + AfterFailure;
            bool isDone = false;
            try
            {
                isDone = await CleanAsync(deletion, cancellationToken);
                deletion.DueAt = now + Recheck;
            }
            catch (KubernetesException exception)
            {
                events.Publish(deletion.Entity, isWarning: true, "DeletionBlocked",
                    $"The API server rejected the cleanup, which will be retried: {exception.Status.Message}");
            }
            finally
            {
                if (isDone || now >= deletion.EndsAt)
                    _pending.TryRemove(uid, out _);
            }
        }
    }

    private async Task<bool> CleanAsync(Deletion deletion, CancellationToken cancellationToken)
    {
        if (deletion.Entity is V1KvSnapshot snapshot)
        {
            return await Snapshots.StartAsync(
                snapshot, await FindProblemAsync(deletion, SnapshotDefinition, cancellationToken), cancellationToken);
        }

        var cluster = (V1KvCluster)deletion.Entity;
        string? reasonToKeep = cluster.Spec.Storage.Retention.WhenDeleted == VolumeRetention.Retain
            ? "spec.storage.retention.whenDeleted is Retain"
            : await FindProblemAsync(deletion, ClusterDefinition, cancellationToken);
        return await _clusters.AdvanceAsync(new ClusterLayout(cluster, defaults), reasonToKeep, cancellationToken);
    }

    /// <returns>Null if the deletion was certainly aimed at the object itself.</returns>
    private async Task<string?> FindProblemAsync(
        Deletion deletion, string definition, CancellationToken cancellationToken)
    {
        if (deletion.WasMissed)
            return "the operator did not see the deletion, so the policy may have changed before it";
        if (!await HasOutlivedAsync<V1CustomResourceDefinition>(definition, deletion, cancellationToken))
            return $"the CRD {definition} was deleted";
        return await HasOutlivedAsync<V1Namespace>(deletion.Entity.Namespace() ?? "", deletion, cancellationToken)
            ? null
            : "the namespace was deleted";
    }

    // A CRD or namespace that is younger than the object was deleted and created again.
    private async Task<bool> HasOutlivedAsync<TParent>(
        string name, Deletion deletion, CancellationToken cancellationToken)
        where TParent : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        await client.GetAsync<TParent>(name, cancellationToken: cancellationToken) is { } parent &&
        parent.DeletionTimestamp() is null && parent.CreationTimestamp() <= deletion.Entity.CreationTimestamp();

    private sealed record Deletion(k8s.IKubernetesObject<V1ObjectMeta> Entity, bool WasMissed)
    {
        public DateTimeOffset DueAt { get; set; }

        public DateTimeOffset? EndsAt { get; set; }
    }
}
