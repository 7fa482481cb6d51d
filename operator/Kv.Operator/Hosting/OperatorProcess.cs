using System.Runtime.CompilerServices;
using Kv.Kubernetes;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Events;
using Kv.Kubernetes.Hosting;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.LeaderElection;
using Kv.Kubernetes.Metrics;
using Kv.Kubernetes.Models;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Pages;
using Kv.Operator.Planning;
using Kv.Operator.Reconciling;
using Kv.Operator.Snapshots;
using Kv.Operator.Trust;
using Kv.Telemetry;
using Microsoft.Extensions.Logging;

namespace Kv.Operator.Hosting;

/// <summary>Wires up the operator, which can run standalone or inside another process.</summary>
public sealed class OperatorProcess(
    OperatorOptions options,
    KubernetesClientConfiguration configuration,
    ILoggerFactory loggers)
{
    private const string Name = "kv-operator";

    /// <summary>The planner's timeouts.</summary>
    public PlanTimeouts Times { get; init; } = new() { RollDeadline = options.RollDeadline };

    /// <summary>OpenTelemetry export settings.</summary>
    public TelemetrySettings Telemetry { get; init; } = TelemetrySettings.Off;

    /// <summary>Runs until stopped.</summary>
    /// <exception cref="LeadershipLostException">Another replica may be the leader; this process must exit.
    /// </exception>
    public async Task RunAsync(CancellationToken stop)
    {
        // Start the export before any instrument exists, so that no measurement is missed.
        using var telemetry = Telemetry.IsOn ? StartTelemetry() : null;
        using var metrics = new RuntimeMetrics();
        await RunAsync(metrics, stop);
        telemetry?.Dispose(); // final export, while the instruments still exist
    }

    private async Task RunAsync(RuntimeMetrics metrics, CancellationToken stop)
    {
        KubernetesClientConfiguration limited = configuration with
        {
            QueriesPerSecond = options.QueriesPerSecond,
            Burst = options.Burst,
        };
        using var client = new KubernetesClient(limited, metrics);
        using var electionClient = new KubernetesClient(configuration, metrics);
        using var channels = new MemberChannels(TimeProvider.System);
        ILogger logger = loggers.CreateLogger("Kv.Operator");
        await using var recorder = new EventRecorder(client, $"{Names.Group}/{Name}", Environment.MachineName, logger);
        var runtime = new OperatorRuntime(client, SettingsOf(options, configuration), metrics, loggers);
        var events = new RecordedEvents(recorder, logger);
        var deletions = new DeletionWatch(client, events, options.Defaults, TimeProvider.System);
        AddController(runtime, client, channels, events, deletions, logger);
        AddSnapshots(runtime, client, events, deletions);
        await using var cleanup = new DeletionController(runtime, deletions, options.Namespaces, logger);
        Informer<V1KvCluster> clusters = runtime.GetInformer<V1KvCluster>(
            new InformerOptions { Namespaces = options.Namespaces });
        Informer<V1KvSnapshot> snapshots = runtime.GetInformer<V1KvSnapshot>(
            new InformerOptions { Namespaces = options.Namespaces });
        _ = new ClusterMetrics(metrics.Meter, clusters.List, snapshots.List);
        if (options.HasStatusPage)
            AddStatusPage(runtime, recorder, clusters, snapshots, stop);

        string namespaces = options.Namespaces.Count == 0 ? "all" : string.Join(',', options.Namespaces);
        Log.Started(logger, options.Defaults.DefaultVersion, namespaces);
        await runtime.RunAsync(options.ElectsLeader ? electionClient : null, stop);
    }

    // Not inlined, so that the OpenTelemetry assemblies are loaded only if export is enabled.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private TelemetryExport StartTelemetry()
    {
        ILogger logger = loggers.CreateLogger("Kv.Operator");
        return TelemetryExport.Start(
            Telemetry,
            ReconcileSpan.SourceName,
            RuntimeMetrics.MeterName,
            TimeProvider.System,
            (what, count) => Log.LostTelemetry(logger, count, what));
    }

    private void AddController(
        OperatorRuntime runtime,
        KubernetesClient client,
        MemberChannels channels,
        RecordedEvents events,
        DeletionWatch deletions,
        ILogger logger)
    {
        var cached = new CachedObjects(runtime, options.Namespaces, new LiveObjects(client), TimeProvider.System);
        var reconciler = new ClusterReconciler(
            client,
            cached,
            new GrpcMemberClient(channels, TimeProvider.System),
            new CertificateManager(client, TimeProvider.System) { Settling = options.TrustSettling },
            events,
            options.Defaults with { OperatorNamespace = configuration.Namespace },
            TimeProvider.System)
        {
            Times = Times,
            Deletions = deletions,
        };
        var controller = new KvClusterController(reconciler, logger);
        var how = new ControllerOptions
        {
            Name = "kvcluster",
            Workers = options.Workers,
            AutoAttachFinalizers = false,
            ReconcileMax = TimeSpan.FromMinutes(6), // defragmenting a large database is slow
            Informer = cached.Clusters,
        };
        runtime.AddController(controller, how, builder => builder
            .AddFinalizer(Names.Finalizer, new UninstallGuard(client, controller))
            .Watches<V1Pod>(cached.Parts, CachedObjects.ClusterOf)
            .Watches<V1PersistentVolumeClaim>(cached.Parts, CachedObjects.ClusterOf)
            .Watches<V1Service>(cached.PresentParts, CachedObjects.ClusterOf)
            .Watches<V1PodDisruptionBudget>(cached.PresentParts, CachedObjects.ClusterOf));
    }

    private void AddSnapshots(
        OperatorRuntime runtime, KubernetesClient client, RecordedEvents events, DeletionWatch deletions)
    {
        var followed = new InformerOptions { Namespaces = options.Namespaces };
        var snapshots = new KvSnapshotController(
            new SnapshotReconciler(client, events, options.Defaults, TimeProvider.System) { Deletions = deletions });
        var how = new ControllerOptions
        {
            Name = "kvsnapshot",
            AutoAttachFinalizers = false, // most snapshots need no finalizer
            Informer = followed,
        };
        runtime.AddController(snapshots, how, builder => builder
            .AddFinalizer(SnapshotNames.Finalizer, snapshots)
            .Owns<V1Job>(followed with { LabelSelector = SnapshotNames.JobLabel }));

        var schedules = new SnapshotScheduleController(new ScheduleReconciler(client, events, TimeProvider.System));
        how = new ControllerOptions { Name = "snapshotschedule", AutoAttachFinalizers = false, Informer = followed };
        runtime.AddController(schedules, how, builder => builder
            .Watches<V1KvSnapshot>(followed, SnapshotScheduleController.ClusterOf));
    }

    private void AddStatusPage(
        OperatorRuntime runtime,
        EventRecorder recorder,
        Informer<V1KvCluster> clusters,
        Informer<V1KvSnapshot> snapshots,
        CancellationToken stop)
    {
        var events = new RecentEvents();
        var page = new StatusPage(
            () => new PageData
            {
                Clusters = clusters.List(),
                Snapshots = snapshots.List(),
                Events = events.List(),
                Namespaces = options.Namespaces,
                DefaultVersion = options.Defaults.DefaultVersion,
                Leads = runtime.Working.IsCompleted,
                AreCachesFilled = clusters.Synced.IsCompleted && snapshots.Synced.IsCompleted,
                Trouble = runtime.Live.Run() is { IsHealthy: false, Report: var report } ? report : null,
            },
            TimeProvider.System,
            stop);
        recorder.Published += events.Add;
        recorder.Published += _ => page.OnChange();
        clusters.OnChange(_ => page.OnChange());
        snapshots.OnChange(_ => page.OnChange());
        runtime.AddPage("/", page.ShowAsync);
        runtime.AddPage("/events", page.StreamEventsAsync);
    }

    private static OperatorSettings SettingsOf(OperatorOptions options, KubernetesClientConfiguration configuration) =>
        new()
        {
            Name = Name,
            HealthAddress = options.HealthAddress,
            MetricsAddress = options.MetricsAddress,
            LeaderElection = options.ElectsLeader
                ? new LeaderElectionConfig
                {
                    LeaseName = Name,
                    LeaseNamespace = options.LeaseNamespace.Length > 0
                        ? options.LeaseNamespace
                        : configuration.Namespace,
                }
                : null,
        };
}
