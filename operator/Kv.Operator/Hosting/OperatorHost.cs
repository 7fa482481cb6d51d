using System.Net;
using System.Net.Sockets;
using Kv.Kubernetes;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Events;
using Kv.Kubernetes.Hosting;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.LeaderElection;
using Kv.Kubernetes.Metrics;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Restores;
using Kv.Operator.Backups.Schedules;
using Kv.Operator.Backups.Snapshots;
using Kv.Operator.Backups.Snapshots.Deletion;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Deletion;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Hosting.Caches;
using Kv.Operator.Hosting.CommandLine;
using Kv.Operator.Hosting.Controllers;
using Kv.Operator.Members;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Sites;
using Kv.Operator.StatusPage;
using Kv.Telemetry;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using Microsoft.Extensions.Options;

namespace Kv.Operator.Hosting;

/// <summary>Builds the operator's host: logging, services and HTTP endpoints.</summary>
internal static class OperatorHost
{
    private const string Name = "kv-operator";

    /// <summary>Builds the operator's ASP.NET Core application from its flags: the listeners for health checks and
    /// metrics, the logging, and all services. The application is not started.</summary>
    public static WebApplication Build(OperatorOptions options, TelemetrySettings telemetry)
    {
        // The empty builder reads no appsettings.json and no ASPNETCORE_ variables, so only the flags apply.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Listen(ForBothFamilies(options.HealthAddress));
            if (!options.MetricsAddress.Equals(options.HealthAddress))
                kestrel.Listen(ForBothFamilies(options.MetricsAddress));
        });
        if (options.LogsJson)
            builder.Logging.AddJsonConsole(log => (log.UseUtcTimestamp, log.TimestampFormat) = (true, "O"));
        else
            builder.Logging.AddConsole(log => log.FormatterName = TextLogFormatter.FormatName);
        builder.Logging
            .AddFilter("Microsoft", LogLevel.Error)
            .AddFilter("Microsoft.Extensions.Hosting", LogLevel.None); // Program logs why the host has stopped.

        // Telemetry is registered first, because hosted services start in the order of their registration and stop in
        // reverse. The telemetry export therefore sees every measurement of the other services.
        if (telemetry.IsOn)
            OperatorTelemetry.AddTo(builder, telemetry);
        builder.Services
            .AddSingleton(Options.Create(options))
            .AddSingleton(TimeProvider.System)
            .AddSingleton<ConsoleFormatter, TextLogFormatter>()
            .AddSingleton(services => services.Get<ILoggerFactory>().CreateLogger("Kv.Operator"))
            .AddKubernetes(options)
            .AddReconcilers(options)
            .AddHostedService<HeapTrimmer>()
            .AddHostedService<OperatorService>();
        return builder.Build();
    }

    /// <summary>Adds the HTTP endpoints: the health checks, the metrics and the status page. The health checks can have
    /// a port of their own, so that the kubelet can reach them without the metrics being exposed.</summary>
    public static void UseOperatorEndpoints(this WebApplication app)
    {
        OperatorOptions options = app.Services.Get<IOptions<OperatorOptions>>().Value;
        var runtime = app.Services.Get<OperatorRuntime>();
        app.UseWhen(ArrivedOn(options.HealthAddress), health =>
            health.UseChecks("/healthz", runtime.Live).UseChecks("/readyz", runtime.Ready));
        app.UseWhen(ArrivedOn(options.MetricsAddress), metrics =>
            metrics.UseMetrics(app.Services.Get<RuntimeMetrics>()));
        if (options.HasStatusPage)
        {
            StatusPageEndpoints page = CreateStatusPage(app.Services, options, app.Lifetime.ApplicationStopping);
            app.UseWhen(ArrivedOn(options.MetricsAddress), pages =>
                pages.UsePage("/", page.ShowAsync).UsePage("/events", page.StreamEventsAsync));
        }

        app.Run(context =>
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
            context.Response.ContentType = "text/plain";
            return context.Response.WriteAsync("Not found. Try /healthz, /readyz or /metrics.\n");
        });
    }

    // Replaces the listen address 0.0.0.0 with one that also accepts IPv6, which is how Go programs and kv-node treat
    // 0.0.0.0. Otherwise the probes of an IPv6-only pod would fail.
    private static IPEndPoint ForBothFamilies(IPEndPoint address) =>
        address.Address.Equals(IPAddress.Any) && Socket.OSSupportsIPv6 ? new(IPAddress.IPv6Any, address.Port) : address;

    // Returns a test for whether a request arrived on the port of the given listen address. With port 0, the system
    // picks the port, so the test cannot distinguish the health listener from the metrics listener, and accepts every
    // request.
    private static Func<HttpContext, bool> ArrivedOn(IPEndPoint address) =>
        context => address.Port == 0 || context.Connection.LocalPort == address.Port;

    /// <summary>Registers the services that talk to Kubernetes: the rate-limited API client, the recorder of events,
    /// and the controller runtime with its metrics and its settings for leader election.</summary>
    private static IServiceCollection AddKubernetes(this IServiceCollection all, OperatorOptions options) => all
        .AddSingleton(_ => options.KubeConfig.Length == 0
            ? KubernetesClientConfiguration.BuildDefaultConfig()
            : KubernetesClientConfiguration.BuildConfigFromConfigFile(options.KubeConfig))
        .AddSingleton<RuntimeMetrics>()
        .AddSingleton<IKubernetesClient>(services => new KubernetesApiClient(
            services.Get<KubernetesClientConfiguration>() with
            {
                QueriesPerSecond = options.QueriesPerSecond,
                Burst = options.Burst,
            },
            services.Get<RuntimeMetrics>()))
        .AddSingleton(services => new EventRecorder(
            services.Get<IKubernetesClient>(),
            $"{Names.Group}/{Name}",
            Environment.MachineName,
            services.Get<ILogger>()))
        .AddSingleton(services => SettingsOf(options, services.Get<KubernetesClientConfiguration>()))
        .AddSingleton<OperatorRuntime>();

    /// <summary>Registers the operator's own services: the reconcilers and controllers of clusters, backups, standby
    /// sites and users, and the clients and caches that they use.</summary>
    private static IServiceCollection AddReconcilers(this IServiceCollection all, OperatorOptions options) => all
        .AddSingleton(services => options.Defaults with
        {
            OperatorNamespace = services.Get<KubernetesClientConfiguration>().Namespace,

            // KubernetesId identifies this Kubernetes cluster by its CA, so that a claim that was copied from another
            // Kubernetes cluster is recognized. Pace slows the polling down as the number of KvClusters grows.
            KubernetesId = ClaimHome.Fingerprint(services.Get<KubernetesClientConfiguration>().Authorities?.ReadPem()),
            Pace = new FleetPace(services.Get<CachedObjects>().CountClusters),
        })
        .AddSingleton<IClusterEvents, RecordedEvents>()
        .AddSingleton(services => new FailedDeletions(
            ActivatorUtilities.CreateInstance<RecordedEvents>(services), TimeProvider.System))
        .AddSingleton<ISnapshotEvents>(services => services.Get<FailedDeletions>())
        .AddSingleton<MemberChannels>()
        .AddSingleton<GrpcMemberClient>()
        .AddSingleton<IMemberClient>(services => services.Get<GrpcMemberClient>())
        .AddSingleton<IMemberCalls>(services => services.Get<GrpcMemberClient>())
        .AddSingleton<DeletionWatch>()
        .AddSingleton<LiveObjects>()
        .AddSingleton(services => new CachedObjects(
            services.Get<OperatorRuntime>(), options.Namespaces, services.Get<LiveObjects>(), TimeProvider.System))
        .AddSingleton(services => new CertificateManager(services.Get<IKubernetesClient>(), TimeProvider.System)
        {
            Settling = options.TrustSettling,
        })
        .AddSingleton(services => new ClusterReconciler(
            services.Get<IKubernetesClient>(),
            services.Get<CachedObjects>(),
            services.Get<IMemberClient>(),
            services.Get<CertificateManager>(),
            services.Get<IClusterEvents>(),
            services.Get<OperatorDefaults>(),
            TimeProvider.System)
        {
            Times = new PlanTimeouts { RollDeadline = options.RollDeadline, TrustSettling = options.TrustSettling },
            Deletions = services.Get<DeletionWatch>(),
        })
        .AddSingleton(services => new SnapshotReconciler(
            services.Get<IKubernetesClient>(), services.Get<ISnapshotEvents>(), options.Defaults, TimeProvider.System)
        {
            Deletions = services.Get<DeletionWatch>(),
        })
        .AddSingleton<ScheduleReconciler>()
        .AddSingleton<IArchiverClient, HttpArchiverClient>()
        .AddSingleton<ArchiveReconciler>()
        .AddSingleton(services => ActivatorUtilities.CreateInstance<RestoreReconciler>(
            services, services.Get<CachedObjects>()))
        .AddSingleton<IStandbyClient, HttpArchiverClient>()
        .AddSingleton(services => ActivatorUtilities.CreateInstance<SiteReconciler>(
            services, services.Get<CachedObjects>()))
        .AddSingleton<KvRestoreController>()
        .AddSingleton<KvClusterController>()
        .AddSingleton<KvSnapshotController>()
        .AddSingleton<SnapshotScheduleController>()
        .AddSingleton<UserControllers>()
        .AddSingleton<DeletionController>();

    private static T Get<T>(this IServiceProvider services)
        where T : notnull => services.GetRequiredService<T>();

    /// <summary>Creates the handlers of the operator's HTML status page. The page is built from the informers' caches
    /// and the recent events, and is notified whenever a cluster or a snapshot changes or an event is
    /// published.</summary>
    private static StatusPageEndpoints CreateStatusPage(
        IServiceProvider services, OperatorOptions options, CancellationToken cancellationToken)
    {
        var runtime = services.Get<OperatorRuntime>();
        var recorder = services.Get<EventRecorder>();
        var followed = new InformerOptions { Namespaces = options.Namespaces };
        var clusters = runtime.GetInformer<V1KvCluster>(followed);
        var snapshots = runtime.GetInformer<V1KvSnapshot>(followed);
        var events = new RecentEvents();
        var page = new StatusPageEndpoints(
            () => new PageData
            {
                Clusters = clusters.List(),
                Snapshots = snapshots.List(),
                Events = events.List(),
                History = services.Get<ClusterReconciler>().HistoryOf,
                Prefixes = services.Get<ClusterReconciler>().PrefixesOf,
                Namespaces = options.Namespaces,
                DefaultVersion = options.Defaults.DefaultVersion,
                Leads = runtime.Working.IsCompleted,
                AreCachesFilled = clusters.Synced.IsCompleted && snapshots.Synced.IsCompleted,
                Problem = runtime.Live.Run() is { IsHealthy: false, Report: var report } ? report : null,
            },
            TimeProvider.System,
            cancellationToken);
        recorder.Published += events.Add;
        recorder.Published += _ => page.OnChange();
        clusters.OnChange(_ => page.OnChange());
        snapshots.OnChange(_ => page.OnChange());
        return page;
    }

    /// <summary>Returns the settings of the controller runtime: the operator's name and, unless leader election is off,
    /// the Lease for it, which by default is in the operator's own namespace.</summary>
    private static OperatorSettings SettingsOf(OperatorOptions options, KubernetesClientConfiguration configuration) =>
        new()
        {
            Name = Name,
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
