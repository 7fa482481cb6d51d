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

/// <summary>Cleans up after deleted KvClusters and KvSnapshots without using finalizers, because finalizers would block
/// the deletion of the CRDs once the operator is removed. Data is deleted only if there is evidence that a user deleted
/// the object itself: the operator has seen the watch event with the object's final retention policy, and the object's
/// CRD and namespace still exist. If the operator misses the event, the data is kept.</summary>
public sealed class DeletionWatch(
    IKubernetesClient client, ISnapshotEvents events, OperatorDefaults defaults, TimeProvider clock) : IDeletionWatch
{
    private const string ClusterDefinition = $"kvclusters.{Names.Group}";
    private const string SnapshotDefinition = $"kvsnapshots.{Names.Group}";

    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AfterFailure = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan AfterDenial = TimeSpan.FromMinutes(10);

    /// <summary>How long the operator keeps trying to clean up after a deleted cluster. The time is short, because a
    /// new cluster of the same name waits for the cleanup, and a pod on a dead node never terminates.</summary>
    private static readonly TimeSpan ClusterTimeout = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan SnapshotTimeout = TimeSpan.FromDays(1);

    private readonly ConcurrentDictionary<string, Deletion> _pending = new();
    private readonly ClusterCleanup _clusters = new(client, events);
    private volatile bool _canVerify;
    private long _nextAccessCheckTicks;

    public DeletionWithoutFinalizer Snapshots { get; } = new(client, events, defaults, clock);

    /// <summary>Whether the operator must put finalizers on its objects. It must if it may not read CRDs and
    /// namespaces, because it then cannot check afterwards why an object was deleted. Once the result is false, it
    /// never changes back to true, because an uninstall revokes the operator's permissions one by one.</summary>
    public async Task<bool> NeedsFinalizersAsync(string @namespace, CancellationToken cancellationToken)
    {
        if (_canVerify)
            return false;
        bool isCheckDue = clock.GetUtcNow().UtcTicks >= Volatile.Read(ref _nextAccessCheckTicks);
        if (!isCheckDue)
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

    /// <summary>Handles a watch event. If a KvCluster or a KvSnapshot was deleted without a finalizer, this method
    /// remembers the object so that <see cref="AdvanceAsync"/> cleans up after it.</summary>
    public void Observe<TEntity>(EntityChange<TEntity> change)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        if (change.Type != WatchEventType.Deleted)
            return;

        // An object that had a finalizer needs no cleanup here. Either the operator has cleaned up before it removed
        // the finalizer, or a user has removed the finalizer to skip the cleanup.
        TEntity before = change.Old ?? change.New;
        if (before.HasFinalizer(Names.Finalizer) || before.HasFinalizer(SnapshotNames.Finalizer))
            return;
        if (change.New is V1KvSnapshot snapshot && change.IsTombstone && !FileDeletion.FollowsObject(snapshot))
            return;
        TEntity last = KubernetesJson.Clone(change.New);
        last.Metadata.DeletionTimestamp ??= clock.GetUtcNow().UtcDateTime;

        // A tombstone means that the watch missed the deletion itself, so this copy of the object may be out of date.
        _pending[last.Uid()] = new Deletion(last, change.IsTombstone);
    }

    /// <summary>Whether the operator is still cleaning up after a deleted object with the same kind, namespace and name
    /// as this new one.</summary>
    public bool IsPending<TEntity>(TEntity successor)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        _pending.Any(each => each.Value.Entity is TEntity old && ObjectKey.Of(old) == ObjectKey.Of(successor));

    /// <summary>Makes one attempt at each due cleanup after a deleted KvCluster or KvSnapshot. Calls must not
    /// overlap.</summary>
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
            catch (KubernetesException exception) when (exception.IsConflict || exception.IsAlreadyExists)
            {
                // Another controller has just written the same object.
                deletion.DueAt = now;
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

    /// <summary>Makes one attempt to clean up after a deleted object: the file of a KvSnapshot, or the pods and claims
    /// of a KvCluster. The data is kept if the policy says so, or if the deletion may have been unintended.</summary>
    /// <returns>Whether no further attempt is needed.</returns>
    private async Task<bool> CleanAsync(Deletion deletion, CancellationToken cancellationToken)
    {
        if (deletion.Entity is V1KvSnapshot snapshot)
        {
            if (!deletion.WasMissed)
                await SnapshotLedger.NoteDeletedAsync(client, events, defaults, snapshot, cancellationToken);
            if (!FileDeletion.FollowsObject(snapshot))
                return true;
            string? problem = await FindProblemAsync(deletion, SnapshotDefinition, cancellationToken);
            return await Snapshots.StartAsync(snapshot, problem, cancellationToken);
        }

        var cluster = (V1KvCluster)deletion.Entity;
        string? reasonToKeep = cluster.Spec.Storage.Retention.WhenDeleted == VolumeRetention.Retain
            ? "spec.storage.retention.whenDeleted is Retain"
            : await FindProblemAsync(deletion, ClusterDefinition, cancellationToken);
        return await _clusters.AdvanceAsync(new ClusterLayout(cluster, defaults), reasonToKeep, cancellationToken);
    }

    /// <summary>Returns the reason why it is not safe to delete the volumes of a deleted KvCluster, or the file of a
    /// deleted KvSnapshot. Returns null if the operator saw the deletion, and the object did not merely disappear with
    /// its CRD or namespace.</summary>
    /// <param name="definition">The name of the deleted object's CRD.</param>
    private async Task<string?> FindProblemAsync(
        Deletion deletion, string definition, CancellationToken cancellationToken)
    {
        if (deletion.WasMissed)
        {
            return "the operator did not see the deletion, " +
                "so spec.storage.retention.whenDeleted may have changed before the deletion";
        }

        bool hasDefinition =
            await HasOutlivedAsync<V1CustomResourceDefinition>(definition, deletion, cancellationToken);
        if (!hasDefinition)
            return $"the CRD {definition} was deleted";

        bool hasNamespace =
            await HasOutlivedAsync<V1Namespace>(deletion.Entity.Namespace() ?? "", deletion, cancellationToken);
        return hasNamespace ? null : "the namespace was deleted";
    }

    /// <summary>Whether the CRD or the namespace of a deleted object still exists, and is not being deleted.</summary>
    private async Task<bool> HasOutlivedAsync<TParent>(
        string name, Deletion deletion, CancellationToken cancellationToken)
        where TParent : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        TParent? parent = await client.GetAsync<TParent>(name, cancellationToken: cancellationToken);
        if (parent is null || parent.DeletionTimestamp() is not null)
            return false;

        // A CRD or namespace that is younger than the object was deleted and created again, so it does not count.
        return parent.CreationTimestamp() <= deletion.Entity.CreationTimestamp();
    }

    private sealed record Deletion(k8s.IKubernetesObject<V1ObjectMeta> Entity, bool WasMissed)
    {
        public DateTimeOffset DueAt { get; set; }

        public DateTimeOffset? EndsAt { get; set; }
    }
}
