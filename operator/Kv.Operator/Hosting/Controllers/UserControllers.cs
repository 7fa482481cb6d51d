using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Hosting;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.Metrics;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Access.Users;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Hosting.Caches;
using Kv.Operator.Hosting.CommandLine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Kv.Operator.Hosting.Controllers;

/// <summary>The controllers for KvUsers. All users of a cluster are reconciled together, under the cluster's queue key.
/// The per-KvUser controller only reports a missing cluster and runs the finalizer.</summary>
internal sealed class UserControllers
    : IEntityController<V1KvCluster>, IEntityController<V1KvUser>, IEntityFinalizer<V1KvUser>, IDisposable
{
    private const string ByCluster = "cluster";

    /// <summary>The user controllers may send this many times the operator's configured rate of API requests, because a
    /// new user takes three requests. These controllers have a separate rate limiter, so that many new users cannot
    /// delay a cluster's repair.</summary>
    private const int RateFactor = 3;

    private readonly KubernetesApiClient _client;
    private readonly AuthReconciler _reconciler;
    private readonly UserStatus _statuses;
    private readonly Informer<V1KvCluster> _clusters;
    private readonly Informer<V1KvUser> _users;

    /// <summary>Registers two controllers with the runtime: "auth", which reconciles all KvUsers of a cluster together,
    /// and "kvuser", which reports a missing cluster and runs a KvUser's finalizer. Both use an API client with its own
    /// rate limit.</summary>
    public UserControllers(IServiceProvider services, OperatorRuntime runtime, IOptions<OperatorOptions> options)
    {
        _client = new KubernetesApiClient(
            services.GetRequiredService<KubernetesClientConfiguration>() with
            {
                QueriesPerSecond = options.Value.QueriesPerSecond * RateFactor,
                Burst = options.Value.Burst,
            },
            services.GetRequiredService<RuntimeMetrics>());
        _reconciler = ActivatorUtilities.CreateInstance<AuthReconciler>(
            services, _client, services.GetRequiredService<CachedObjects>());
        _statuses = new UserStatus(_client, services.GetRequiredService<ISnapshotEvents>(), TimeProvider.System);

        var watched = new InformerOptions { Namespaces = options.Value.Namespaces };
        (_clusters, _users) = (runtime.GetInformer<V1KvCluster>(watched), runtime.GetInformer<V1KvUser>(watched));
        _users.AddIndex(ByCluster, user => [$"{user.Namespace()}/{user.Spec.Cluster}"]);
        runtime.AddController<V1KvCluster>(
            this,
            new ControllerOptions { Name = "auth", Informer = watched },
            builder => builder.Watches<V1KvUser>(watched, user => [ClusterOf(user)], ChangeFilters.ByIntent));
        runtime.AddController<V1KvUser>(
            this,
            new ControllerOptions { Name = "kvuser", Informer = watched },
            builder => builder.AddFinalizer(Names.UserFinalizer, this).Watches<V1KvCluster>(
                watched,
                cluster => UsersOf(cluster).Select(user => ObjectKey.Of(user)),
                change => change.Type == WatchEventType.Deleted));
    }

    /// <summary>Makes a cluster's etcd users match its KvUsers, applies spec.auth.enabled, and keeps its list of
    /// revoked certificates.</summary>
    public async Task<ReconciliationResult<V1KvCluster>> ReconcileAsync(
        V1KvCluster entity, CancellationToken cancellationToken)
    {
        V1KvUser[] users = UsersOf(entity);
        try
        {
            TimeSpan? delay = await _reconciler.ReconcileAsync(entity, users, cancellationToken);
            return ReconciliationResult<V1KvCluster>.Success(entity, delay);
        }
        catch (KubernetesException exception) when (exception.IsConflict || exception.IsAlreadyExists)
        {
            // An object has changed since it was cached, so the pass is repeated shortly.
            return ReconciliationResult<V1KvCluster>.Success(entity, TimeSpan.FromMilliseconds(200));
        }
    }

    public Task<ReconciliationResult<V1KvCluster>> DeletedAsync(V1KvCluster entity, CancellationToken cancellationToken)
    {
        _reconciler.Forget(entity);
        return Task.FromResult(ReconciliationResult<V1KvCluster>.Success(entity));
    }

    /// <summary>Marks a KvUser as pending if its cluster does not exist. All other work on a KvUser is done in the pass
    /// over its cluster.</summary>
    public async Task<ReconciliationResult<V1KvUser>> ReconcileAsync(
        V1KvUser entity, CancellationToken cancellationToken)
    {
        if (_clusters.Get(ClusterOf(entity)) is null)
        {
            string message = $"There is no KvCluster {entity.Spec.Cluster} in this namespace.";
            await _statuses.WriteAsync(entity, UserStatus.Pending, message, add: null, cancellationToken);
        }

        return ReconciliationResult<V1KvUser>.Success(entity);
    }

    /// <summary>Deletes the credentials Secret of a deleted KvUser. The finalizer is for a Secret in another namespace,
    /// which Kubernetes' garbage collection cannot delete. The user's access to the cluster is revoked separately,
    /// whether or not the Secret can be deleted.</summary>
    public async Task<ReconciliationResult<V1KvUser>> FinalizeAsync(
        V1KvUser entity, CancellationToken cancellationToken)
    {
        try
        {
            V1Secret? secret = await _client.GetAsync<V1Secret>(
                UserSecret.NameOf(entity), UserSecret.NamespaceOf(entity), cancellationToken);
            if (secret is not null && UserSecret.BelongsTo(secret, entity))
                await _client.DeleteAsync(secret, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            // The operator has lost its permissions in the Secret's namespace. The Secret stays, because the missing
            // permission must not block the deletion of the KvUser.
        }

        return ReconciliationResult<V1KvUser>.Success(entity);
    }

    public Task<ReconciliationResult<V1KvUser>> DeletedAsync(V1KvUser entity, CancellationToken cancellationToken) =>
        Task.FromResult(ReconciliationResult<V1KvUser>.Success(entity));

    public void Dispose() => _client.Dispose();

    private static ObjectKey ClusterOf(V1KvUser user) => new(user.Namespace(), user.Spec.Cluster);

    public V1KvUser[] UsersOf(V1KvCluster cluster) =>
    [
        .. _users.ByIndex(ByCluster, $"{cluster.Namespace()}/{cluster.Name()}")
            .Where(user => user.DeletionTimestamp() is null),
    ];
}
