using System.Diagnostics.Metrics;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Hosting;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.Metrics;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Snapshots.Deletion;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Hosting.Caches;
using Kv.Operator.Hosting.CommandLine;
using Kv.Operator.Hosting.Controllers;
using Kv.Operator.Resources.Jobs;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Kv.Operator.Hosting;

/// <summary>Runs the controllers for as long as the host runs. If this service fails, for example because another
/// replica has taken the leader lease, the host stops.</summary>
internal sealed class OperatorService(
    IServiceProvider services,
    IOptions<OperatorOptions> options,
    OperatorRuntime runtime,
    IHostApplicationLifetime lifetime,
    ILogger logger) : BackgroundService
{
    private const string ByCluster = "cluster";

    private readonly InformerOptions _followed = new() { Namespaces = options.Value.Namespaces };

    /// <summary>Registers the controllers and the metrics. This happens before the HTTP server starts, so that the
    /// readiness check waits for the caches of all controllers.</summary>
    public override Task StartAsync(CancellationToken cancellationToken)
    {
        AddClusterControllers();
        AddBackupControllers();

        // The constructors of these two controllers register them with the runtime, so resolving them is enough.
        _ = services.GetRequiredService<DeletionController>();
        var users = services.GetRequiredService<UserControllers>();
        services.GetRequiredService<RuntimeMetrics>().Meter.CreateObservableGauge(
            "kv_operator_build_info",
            () => new Measurement<double>(1, KeyValuePair.Create<string, object?>("release", Releases.Current)),
            description: "Always 1. The release label is the operator's release.");
        Informer<V1KvSnapshot> snapshots = runtime.GetInformer<V1KvSnapshot>(_followed);
        snapshots.Shrink = new CacheShrinker().Shrink;
        snapshots.AddIndex(ByCluster, snapshot => [$"{snapshot.Namespace()}/{snapshot.Spec.Cluster}"]);
        IEnumerable<V1KvSnapshot> SnapshotsOf(V1KvCluster cluster) =>
            snapshots.ByIndex(ByCluster, $"{cluster.Namespace()}/{cluster.Name()}");
        _ = new ClusterMetrics(
            services.GetRequiredService<RuntimeMetrics>().Meter,
            runtime.GetInformer<V1KvCluster>(_followed).List,
            SnapshotsOf);
        services.GetRequiredService<ClusterReconciler>().Related =
            new RelatedObjects(SnapshotsOf, users.UsersOf, services.GetRequiredService<FailedDeletions>()).StateOf;
        return base.StartAsync(cancellationToken);
    }

    /// <summary>Waits until the HTTP server has started, and then runs the leader election and the controllers until
    /// the application stops. The election has an API client of its own, so that other requests cannot delay
    /// it.</summary>
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // Leader election waits until the HTTP server has started, because a process that cannot open its ports must
        // not take the leader lease.
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registered = lifetime.ApplicationStarted.Register(started.SetResult);
        await started.Task.WaitAsync(stoppingToken);

        string namespaces = _followed.Namespaces.Count == 0 ? "all" : string.Join(',', _followed.Namespaces);
        Log.Started(logger, options.Value.Defaults.DefaultVersion, namespaces, Releases.Current);
        using var electionClient = ActivatorUtilities.CreateInstance<KubernetesApiClient>(services);

        // The runtime stops on ApplicationStopping instead of stoppingToken, because stoppingToken is cancelled only
        // after the HTTP server has stopped, which a slow client can delay.
        await runtime.RunAsync(electionClient, lifetime.ApplicationStopping);
    }

    /// <summary>Registers the controller for KvClusters, with the objects whose changes trigger a cluster's pass. Also
    /// registers the controller that ends the KvRestores whose cluster does not exist.</summary>
    private void AddClusterControllers()
    {
        var cached = services.GetRequiredService<CachedObjects>();
        var client = services.GetRequiredService<IKubernetesClient>();
        var controller = services.GetRequiredService<KvClusterController>();
        var controllerOptions = new ControllerOptions
        {
            Name = "kvcluster",
            Workers = options.Value.Workers,
            ReconcileMax = TimeSpan.FromMinutes(6), // A pass may defragment a large database, which is slow.
            Informer = cached.Clusters,
        };
        runtime.AddController(controller, controllerOptions, builder => builder
            .Filter(KvClusterController.Matters)
            .Prefer(cached.NeedsRepair)
            .AddFinalizer(Names.Finalizer, new UninstallGuard(client, controller))
            .Watches<V1Pod>(cached.Parts, CachedObjects.ClusterOf)
            .Watches<V1PersistentVolumeClaim>(cached.Parts, CachedObjects.ClusterOf)
            .Watches<V1Service>(cached.PresentParts, CachedObjects.ClusterOf)
            .Watches<V1PodDisruptionBudget>(cached.PresentParts, CachedObjects.ClusterOf)

            // A change to a KvUser also triggers a pass of the user's cluster. Revoking a user's access needs a running
            // member, so after the operator starts, the revocation must not wait for the cluster's turn among the
            // periodic passes.
            .Watches<V1KvUser>(
                _followed,
                user => [new ObjectKey(user.Namespace(), user.Spec.Cluster)],
                ChangeFilters.ByIntent)
            .Watches<V1KvRestore>(
                cached.Clusters,
                restore => [new ObjectKey(restore.Namespace(), restore.Spec.Cluster)],
                ChangeFilters.ByIntent));

        Informer<V1KvRestore> restores = runtime.GetInformer<V1KvRestore>(cached.Clusters);
        runtime.AddController(
            services.GetRequiredService<KvRestoreController>(),
            new ControllerOptions { Name = "kvrestore", Informer = cached.Clusters },
            builder => builder.Watches<V1KvCluster>(
                cached.Clusters,
                cluster => restores.List().Where(each => each.Spec.Cluster == cluster.Name())
                    .Select(each => ObjectKey.Of(each)),
                change => change.Type == WatchEventType.Deleted));
    }

    /// <summary>Registers the three controllers for backups: for KvSnapshots, for each cluster's snapshot schedule, and
    /// for each cluster's archive.</summary>
    private void AddBackupControllers()
    {
        var snapshots = services.GetRequiredService<KvSnapshotController>();
        var controllerOptions = new ControllerOptions
        {
            Name = "kvsnapshot",
            Informer = _followed,
        };

        // Prefer moves an object ahead in the work queue, and Filter says which changes of an object trigger a pass.
        runtime.AddController(snapshots, controllerOptions, builder => builder
            .Prefer(snapshot => !CacheShrinker.IsSettled(snapshot))
            .AddFinalizer(SnapshotNames.Finalizer, snapshots)
            .Owns<V1Job>(_followed with { LabelSelector = ToolJob.Label }));

        var schedules = services.GetRequiredService<SnapshotScheduleController>();
        controllerOptions = new ControllerOptions { Name = "snapshotschedule", Informer = _followed };
        runtime.AddController(schedules, controllerOptions, builder => builder
            .Filter(SnapshotScheduleController.Matters)
            .Prefer(SnapshotScheduleController.IsRunDue)
            .Watches<V1KvSnapshot>(_followed, SnapshotScheduleController.ClusterOf));

        controllerOptions = new ControllerOptions
        {
            Name = "archive",
            Informer = _followed,
            Workers = options.Value.Workers,
        };
        var archives = new ArchiveController(services.GetRequiredService<ArchiveReconciler>());
        runtime.AddController(archives, controllerOptions, builder => builder
            .Filter(SnapshotScheduleController.Matters)
            .Prefer(ArchiveController.IsFailing)
            .Watches<V1Pod>(
                _followed with { LabelSelector = ArchiverPod.Label, MetadataOnly = true },
                ArchiveController.ClusterOf,
                change => change.Type == WatchEventType.Deleted || change.New.DeletionTimestamp() is not null));
    }
}
