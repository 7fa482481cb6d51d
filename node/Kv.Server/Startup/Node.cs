using System.Runtime.InteropServices;
using Kv.Files;
using Kv.Files.Log;
using Kv.Grpc;
using Kv.Peers;
using Kv.Peers.Outbound;
using Kv.Primitives;
using Kv.Replication;
using Kv.Server.Calls;
using Kv.Server.Configuration;
using Kv.Server.Corruption;
using Kv.Server.Gateway;
using Kv.Server.Heap;
using Kv.Server.Http;
using Kv.Server.Leaders;
using Kv.Server.Leases;
using Kv.Server.Logging;
using Kv.Server.Maintenance;
using Kv.Server.Membership;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Server.Opening;
using Kv.Server.Tls;
using Kv.Server.Tokens;
using Kv.Server.Tracing;
using Kv.Server.Versions;
using Kv.Store;
using Kv.Store.Leases;
using Kv.Store.Watching;
using Microsoft.Extensions.Logging;
using Log = Kv.Server.Logging.Log;

namespace Kv.Server.Startup;

/// <summary>The composition root of a node. It creates all components in order and shuts them down in reverse order.
/// </summary>
internal sealed class Node(NodeConfiguration configuration, ILogger log, ProcessControl process) : IDisposable
{
    private const string QuotaName = "v3-applier"; // etcd's name
    private const int ExitFailed = 1;
    private const int ExitBySigterm = 143;
    private const int ExitBySigint = 130;

    // The capacity of the replica's request queue. Further requests are rejected.
    private const int WaitingMax = 20_000;

    // As in etcd, a removed member keeps running for this long, because peers may still need to learn of the removal.
    private static readonly TimeSpan RemovedGrace = TimeSpan.FromSeconds(1);

    /// <summary>More concurrent streams than any real client uses.</summary>
    internal const int StreamsMax = 100_000;

    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _stopJsonStreams = new();
    private readonly PlainHttpServers _plainServers = new(TimerLane.Shared, log);
    private readonly PortQuotas _quotas = PortQuotas.ForProcess(log);
    private readonly NodeTls _tls = NodeTls.Load(configuration, TimeProvider.System, log);
    private readonly MetricsPort _metricsPort = new(new(TimeProvider.System, ProcessReads.CountBytes));
    private IReadOnlyList<GrpcMethod> _methods = [];
    private DamageHandler? _damage;
    private int _exitCode = ExitFailed;

    /// <summary>Runs until a signal arrives or the node fails. Returns the exit code.</summary>
    public async Task<int> RunAsync()
    {
        using PosixSignalRegistration sigterm = ExitOn(PosixSignal.SIGTERM, ExitBySigterm);
        using PosixSignalRegistration sigint = ExitOn(PosixSignal.SIGINT, ExitBySigint);
        try
        {
            await using PlainHttpServers servers = _plainServers;
            await servers.ServeAsync(
                configuration.Member.ListenMetricsUrls, _tls.Clients, Task.CompletedTask,
                PlainHttpBridge.ToMethod(_metricsPort.AnswerAsync), null, _quotas.Metrics, _stop.Token);
            _ = BackgroundLoops.RunAsync(OnFault, _metricsPort.ServeHealthSocketAsync(_stop.Token));
            return await OpenAndServeAsync();
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            return _exitCode; // stopped during startup
        }
    }

    public void Dispose()
    {
        _stop.Dispose();
        _stopJsonStreams.Dispose();
    }

    private async Task<int> OpenAndServeAsync()
    {
        var disk = new RealDisk(configuration.Storage.IsSyncSkipped);
        _damage = new DamageHandler(disk, configuration.Storage.Files, Restart, log);
        var lanes = new MemberLanes(OnFault);
        IUserTokens tokens = configuration.Auth.Jwt is { } jwt
            ? new SignedTokens(jwt.Key, jwt.Lifetime, TimeProvider.System)
            : new SimpleTokens(TimeProvider.System, configuration.Auth.TokenLifetime);
        using var passwords = new PasswordLane(configuration.Auth.BcryptCost);
        using var metrics = new NodeMetrics(() => _methods, configuration.HasExtensiveMetrics);
        _quotas.ReportTo(metrics.Connections);
        metrics.Tokens.ReadFrom(() => (tokens as SimpleTokens)?.Count ?? 0);
        var diagnostics = new NodeDiagnostics(metrics, log);
        using var peers = new PeerClient(PeerNetwork.DialTimeout(configuration.Timing), _tls.CallPeer);
        disk.CreateDirectory(configuration.Storage.Files.Snapshots);
        var leftovers = new LeftoverMonitor(disk, configuration.Storage.Files, log);
        (bool isNew, JoinedCluster? joined) = (false, null);
        var repair =
            new StartupRepair(configuration, disk, peers, _metricsPort.Progress, TimeProvider.System, diagnostics);
        using OpenedMember member = await repair.OpenAsync(OpenAsync, process.CountRepair, _stop.Token);
        _damage.Database = member.Store.Backend;

        // It starts before the member serves, because catching up may already need the room.
        _ = BackgroundLoops.RunAsync(
            OnFault, leftovers.RunAsync(member.Store.Backend, TimeProvider.System, _stop.Token));
        DataMarker.Leave(configuration.Storage.DataMarker);
        RuntimeHeap.Settle();
        Log.StartingMember(log, MemberIds.ToText(member.MemberId), MemberIds.ToText(member.ClusterId));

        var guard = new VersionGuard(configuration.Member.AnnouncedVersion, member.Store.Members, log);
        if (guard.IsTooOld())
            return ExitFailed;

        var checks = new DataChecks(configuration, member, peers, _damage, diagnostics);
        if (!isNew && !await checks.CompareAtStartAsync(_stop.Token))
            return ExitFailed;
        var logins = new UserLogins(tokens, passwords);
        return await ServeAsync(new OpenedNode(member, disk, peers, joined, guard, checks, logins, diagnostics));

        async Task<OpenedMember> OpenAsync()
        {
            leftovers.MakeRoomToStart();
            LogSummary? summary = MemberLog.Find(disk, configuration.Storage.Files);
            isNew = summary is null;
            if (isNew)
            {
                ExitReasons.RequireNewMember(configuration.Storage);
                joined = await ClusterJoin.DiscoverAsync(configuration, peers, _stop.Token);
            }

            return OpenedMember.Open(disk, configuration, summary, joined, tokens, lanes, diagnostics);
        }
    }

    private async Task<int> ServeAsync(OpenedNode opened)
    {
        OpenedMember member = opened.Member;
        StoreParts store = member.Store;
        NodeDiagnostics diagnostics = opened.NodeDiagnostics;
        NodeMetrics metrics = diagnostics.Metrics;
        using var inbox = new Inbox(WaitingMax);
        await using var peerSide = new PeerNetwork(
            configuration, member, _tls, inbox, opened.Disk, OnRemoved, OnDamage, OnRefused, diagnostics);
        using var replicated = new ReplicatedMember(
            member, inbox, peerSide.Transport, peerSide.Snapshots, configuration, OnRemoved, OnFault, diagnostics);
        // Declared here so that the servers always stop before the components they use.
        await using PlainHttpServers plainServers = _plainServers;
        WatchHub hub = OpenHub(member, replicated, metrics);
        var leaseClock = new LeaseClock(TimerLane.Shared);
        var expiryTracker = new LeaseExpiryTracker(
            store.Leases, leaseClock, new LeaseExpiryOptions { Renewed = metrics.Leases.Renewed.Increment });
        using var services = new NodeServices(
            configuration, member, replicated, peerSide.Transport, opened.Peers, hub, expiryTracker,
            opened.Logins, _quotas.Clients.Memory, diagnostics)
        {
            ClientConnections = _tls.ClientConnections,
        };
        var leaderLogger = new LeaderChangeLogger(replicated.View, member.MemberId, TimerLane.Shared, log);
        LeaseExpiry leaseExpiry = CreateLeaseExpiry(expiryTracker, store, services, diagnostics);
        using var telemetry = NodeTelemetry.Start(configuration.Telemetry, metrics, log);

        services.Learner.Update();
        IPeerRepairs repairs = opened.Checks.Connect(replicated, services, peerSide, OnFault, _stop.Token);
        await peerSide.StartAsync(
            services.ForPeers, repairs, opened.Peers, opened.Joined?.Members ?? [], OnMembersChanged, _quotas.Peers,
            _stop.Token);
        replicated.Start();
        Task firstTicks = new InitialTickAdvance(configuration.Timing, peerSide.Transport, inbox, TimeProvider.System)
            .RunAsync(_stop.Token);
        await using GrpcServer server = CreateServer(replicated, services, metrics);
        _methods = server.Methods;
        await ListenAsync(server, opened, replicated, services, leaseExpiry, leaderLogger);
        await BackgroundLoops.RunAsync(
            OnFault,
            firstTicks,
            leaseClock.RunAsync(_stop.Token),
            leaseExpiry.RunAsync(_stop.Token),
            replicated.QuotaMonitor.RunAsync(services.Quota, _stop.Token),
            CreateCompactor(store, replicated, services).RunAsync(_stop.Token),
            services.RoomKeeper?.CompactAsync(_stop.Token) ?? Task.CompletedTask,
            services.RoomKeeper?.ShrinkAsync(_stop.Token) ?? Task.CompletedTask,
            CreateMemoryMonitor(store.Kv, services.Budget).RunAsync(_stop.Token),
            leaderLogger.RunAsync(_stop.Token),
            services.RequireLeaderStreams.RunAsync(_stop.Token),
            services.Feed.MarkTimeAsync(_stop.Token),
            services.Usage.RunAsync(_stop.Token),
            WatchVersions(member, replicated, services, opened.Peers),
            opened.Checks.RunAsync(opened.Disk, replicated.Wal, OnFault, _stop.Token),
            new WatchTicker(hub, TimerLane.Shared).RunAsync(_stop.Token));
        await UntilStoppedAsync();
        await peerSide.HandOverAsync(services.Leadership, CancellationToken.None);
        await CloseAsync(server, member);
        return _exitCode;

        void OnMembersChanged()
        {
            services.Learner.Update();
            SetVersionMetric(store.Members, metrics);
            if (opened.Guard.IsTooOld())
                process.Exit(ExitFailed);
        }
    }

    private PosixSignalRegistration ExitOn(PosixSignal signal, int exitCode) =>
        PosixSignalRegistration.Create(signal, context => OnSignal(context, exitCode));

    private LeaseExpiry CreateLeaseExpiry(
        LeaseExpiryTracker expiryTracker, StoreParts store, NodeServices services, NodeDiagnostics diagnostics) => new(
            expiryTracker,
            store.Auth,
            services.LeadershipVerifier,
            services.Proposals,
            TimerLane.Shared,
            configuration.Timing.Election,
            diagnostics);

    private AutoCompactor CreateCompactor(
        StoreParts store, ReplicatedMember replicated, NodeServices services) => new(
            configuration.Compaction.Auto, store, services.Quota, replicated.View, services.Proposals,
            TimeProvider.System, log);

    private Task WatchVersions(
        OpenedMember member, ReplicatedMember replicated, NodeServices services, PeerClient peers)
    {
        MembershipStore members = member.Store.Members;
        var versions = new MemberVersions(member.MemberId, configuration.Member.AnnouncedVersion, members, peers);
        string highest = configuration.Member.ClusterVersionMax;
        var monitor = new VersionMonitor(
            versions, highest, members, replicated.View, services.Proposals, TimeProvider.System);
        var downgrades = new DowngradeMonitor(
            versions,
            members,
            replicated.View,
            services.Proposals,
            configuration.Timing.DowngradeCheck,
            TimeProvider.System,
            log);
        return Task.WhenAll(monitor.RunAsync(_stop.Token), downgrades.RunAsync(_stop.Token));
    }

    private MemoryMonitor CreateMemoryMonitor(MvccStore kv, CallBudget budget)
    {
        var monitor = new MemoryMonitor(new RuntimeHeap(), budget, () => kv.KeyCount, TimerLane.Start("memory"), log)
        {
            EverySecond = () =>
            {
                HeapLimit.Update(log);
                _quotas.CloseStalled();
            },
        };
        budget.Memory.FitsHeap = monitor.HasRoomFor;
        return monitor;
    }

    private async Task CloseAsync(GrpcServer server, OpenedMember member)
    {
        MemberSettings self = configuration.Member;
        string directory = configuration.Storage.DataDirectory;
        Log.Closing(log, self.Name, directory, self.AdvertisePeerUrls, self.AdvertiseClientUrls);
        _stopJsonStreams.CancelAfter(Grace / 2); // leaves them time to send their last line
        await Task.WhenAll(server.StopAsync(Grace), _plainServers.StopAsync(Grace));
        await _plainServers.DisposeAsync();
        member.Lanes.Apply.Post(() => member.Store.Backend.ForceCommit());
        Log.Closed(log, self.Name, directory, self.AdvertisePeerUrls, self.AdvertiseClientUrls);
    }

    // The shutdown grace period. It is long enough for in-flight requests; long-lived streams are closed when it ends.
    private static TimeSpan Grace { get; } = TimeSpan.FromSeconds(1);

    private static bool IsInit => Environment.ProcessId == 1;

    // By default, connections made before the first quorum wait, as in etcd. The operator sets this variable to have
    // them refused, because it would otherwise wait for a timeout whenever it polls a starting member.
    private static bool ListensWhenReady => Environment.GetEnvironmentVariable("KV_LISTEN_WHEN_READY") == "true";

    private WatchHub OpenHub(OpenedMember member, ReplicatedMember replicated, NodeMetrics metrics)
    {
        var identity = new WatchIdentity(member.ClusterId, member.MemberId, () => replicated.View.Term);
        var limits = new WatchLimits
        {
            Memory = _quotas.Clients.Memory,
            ProgressInterval = configuration.Timing.WatchProgress,
            FragmentBytes = configuration.Limits.MessageBytesMax,
        };
        HeapLimit.Fitted(limits, MemoryLimits.Fit);
        var hub = new WatchHub(member.Store.Kv, member.Lanes.Watch, identity, limits, new Random())
        {
            Trace = WatchDebugLog.IfEnabled(log),
        };
        member.Store.Auth.OnChanged = hub.CheckRights;
        member.Store.Kv.Changes = hub;
        NodeGauges.ConnectWatch(metrics.Watch, hub.Counters);
        return hub;
    }

    private async Task ListenAsync(
        GrpcServer server,
        OpenedNode opened,
        ReplicatedMember replicated,
        NodeServices services,
        LeaseExpiry leaseExpiry,
        LeaderChangeLogger leaderLogger)
    {
        (OpenedMember member, NodeMetrics metrics) = (opened.Member, opened.NodeDiagnostics.Metrics);
        var site = new MonitoringEndpoints(
            new HealthEndpoints(services.Health, metrics.Health, log), services.Health, metrics);
        ServeMetrics(member, replicated, services, metrics, site);
        var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!ListensWhenReady)
            await BindClientPortsAsync(server, site, member, services, ready.Task);
        var opening = new OpeningEntries(
            member.Store, services.Proposals, opened.Logins.Passwords, Environment.GetEnvironmentVariable);
        var publisher = new MemberPublisher(
            services.Proposals, replicated.View, member.Store.Members, member.MemberId, configuration.Member, opening);
        await publisher.PublishAsync(_stop.Token);
        leaseExpiry.SyncLeadership();
        leaderLogger.Look();
        Log.PublishedMember(
            log,
            MemberIds.ToText(member.MemberId),
            MemberIds.ToText(member.ClusterId),
            configuration.Member.AdvertiseClientUrls,
            configuration.Timing.RequestTimeout);

        if (services.Quota.Bytes > 0)
            Log.EnabledQuota(log, QuotaName, services.Quota.Bytes, HumanBytes.Format(services.Quota.Bytes));
        else
            Log.DisabledQuota(log, QuotaName);
        ready.SetResult();
        if (ListensWhenReady)
            await BindClientPortsAsync(server, site, member, services, ready.Task);
        Log.ReadyToServe(log);
        Log.ChangedServiceStatus(log, service: "", "SERVING"); // Testcontainers waits for this line
        foreach (NodeUrl url in configuration.Member.ListenClientUrls)
            LogServing(url, plainToo: configuration.Member.ListenClientHttpUrls.Count == 0);
        Systemd.NotifyReady(log);
    }

    private async Task BindClientPortsAsync(
        GrpcServer server, MonitoringEndpoints site, OpenedMember member, NodeServices services, Task ready)
    {
        CallBudget budget = services.Budget;
        MemberSettings self = configuration.Member;
        var gateway = configuration.Http.HasGateway
            ? new JsonGateway(server.Local, configuration.Limits.MessageBytesMax, _stopJsonStreams.Token)
            : null;
        var clients = new ClientHttpHandler(site, gateway, configuration, () => member.Store.Auth.IsEnabled);
        if (self.ListenClientHttpUrls.Count == 0)
            server.SetPlainHttpHandler(clients.AnswerAsync);
        await server.StartAsync(
            ListenEndPoints.Of(self.ListenClientUrls, _tls.Clients)
                .Select(port => port with { Ready = ready, Quota = _quotas.Clients, Users = services.Clients }),
            _stop.Token);
        await _plainServers.ServeAsync(
            self.ListenClientHttpUrls, _tls.Clients, ready, clients.AnswerAsync, budget, _quotas.Clients, _stop.Token);
    }

    // As in etcd, metrics are served before a leader is elected, so that monitoring can see that there is no leader.
    private void ServeMetrics(
        OpenedMember member,
        ReplicatedMember replicated,
        NodeServices services,
        NodeMetrics metrics,
        MonitoringEndpoints site)
    {
        NodeGauges.Connect(metrics, member, replicated.View, services.Quota);
        metrics.Server.SetFeatures(configuration.Features);
        SetVersionMetric(member.Store.Members, metrics);
        _metricsPort.OnStarted(site);
    }

    private GrpcServer CreateServer(ReplicatedMember replicated, NodeServices services, NodeMetrics metrics)
    {
        var server = new GrpcServer(new GrpcServerOptions
        {
            ReceiveMaxBytes = configuration.Limits.MessageBytesMax,
            StreamsPerConnectionMax = Math.Min(configuration.Limits.ConcurrentStreamsMax, StreamsMax),
            KeepAlivePingDelay = configuration.Limits.KeepAliveInterval ?? TimeSpan.MaxValue,
            KeepAlivePingTimeout = configuration.Limits.KeepAliveTimeout,
            Admission = (method, call) =>
                _damage!.RefusesCalls ? DamageHandler.Refusal : services.Learner.Admit(method, call),
            Hold = services.Arrival.Hold,
            Budget = services.Budget,
            Timers = TimerLane.Shared,
            HasPriority = ApiMethods.HasPriority,
            BeginsQuickly = ApiMethods.BeginsQuickly,
            Backpressure = services.Backpressure,
            Faulted = new CallFaultHandler(log, OnDamage).OnFaulted,
            Observer = new CallObserver(
                metrics.Requests,
                replicated.View,
                services.RequireLeaderStreams,
                configuration.Timing.SlowRequest,
                metrics.Handling,
                TimeProvider.System,
                log)
            {
                Callers = services.Usage.Callers,
                Audit = services.Audit,
            },
        });
        services.AddTo(server);
        return server;
    }

    private void LogServing(NodeUrl url, bool plainToo)
    {
        string traffic = plainToo ? "grpc+http" : "grpc";
        if (url.IsTls)
            Log.ServingSecurely(log, traffic, url.ToString());
        else
            Log.ServingInsecurely(log, traffic, url.ToString());
    }

    // The metric shows only major.minor, and is absent until the cluster has agreed on a version.
    private static void SetVersionMetric(MembershipStore members, NodeMetrics metrics)
    {
        if (Version.TryParse(members.Version, out Version? version))
            metrics.Server.SetClusterVersion(version.ToString(fieldCount: 2));
    }

    private async Task UntilStoppedAsync()
    {
        var stopped = new TaskCompletionSource();
        using (_stop.Token.Register(stopped.SetResult))
            await stopped.Task;
    }

    private void OnSignal(PosixSignalContext context, int exitCode)
    {
        context.Cancel = true;
        Log.ReceivedSignal(log, context.Signal == PosixSignal.SIGTERM ? "terminated" : "interrupt");
        _exitCode = IsInit ? 0 : exitCode;
        _stop.Cancel();
    }

    // Called when this member applies its own removal, or when a peer reports it.
    private void OnRemoved()
    {
        Log.RemovedMember(log);
        Log.DataMustGo(log);
        _exitCode = 0;
        _stop.CancelAfter(RemovedGrace);
    }

    // The node cannot continue after a lane fails, because its data may be half written. Exit at once so that nothing
    // more is acknowledged. The next start recovers from the files.
    private void OnFault(string lane, Exception fault) => RepairOrExit($"The {lane} loop failed", fault);

    // If one page is corrupt, others may be too and could return wrong data unnoticed, so stop.
    private void OnDamage(string place, Exception damage) => RepairOrExit($"{place} found corrupt data", damage);

    private void RepairOrExit(string what, Exception fault)
    {
        if (_damage!.Explains(fault))
            return;
        try
        {
            ExitReason reason = ExitReasons.Of(fault);
            Log.Failed(log, new MemberExitException(reason, $"{what}: {fault.Message}", fault));
        }
        finally
        {
            process.Exit(ExitFailed); // without memory, logging can fail too
        }
    }

    // With --force-new-cluster, a restart would remove the members that have joined since.
    private void Restart()
    {
        if (_stop.IsCancellationRequested || configuration.Bootstrap.ForcesNewCluster)
            OnRefused(new InvalidOperationException("the database must be checked; start the member again"));
        else
            process.Restart();
    }

    // The member cannot continue, for example because it has rejected the snapshot that it needs to catch up.
    private void OnRefused(Exception reason)
    {
        Log.Failed(log, reason);
        process.Exit(ExitFailed);
    }

    /// <summary>The components that are opened before the node starts serving.</summary>
    /// <param name="Joined">The cluster that this member has just joined, or null if it is not joining one.</param>
    private sealed record OpenedNode(
        OpenedMember Member,
        RealDisk Disk,
        PeerClient Peers,
        JoinedCluster? Joined,
        VersionGuard Guard,
        DataChecks Checks,
        UserLogins Logins,
        NodeDiagnostics NodeDiagnostics);
}
