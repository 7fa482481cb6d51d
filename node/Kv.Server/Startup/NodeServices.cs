using Etcdserverpb;
using Kv.Grpc;
using Kv.Memory;
using Kv.Peers.Outbound;
using Kv.Replication;
using Kv.Server.Audit;
using Kv.Server.Calls;
using Kv.Server.Configuration;
using Kv.Server.Consensus;
using Kv.Server.Coordination;
using Kv.Server.Heap;
using Kv.Server.Leaders;
using Kv.Server.Leases;
using Kv.Server.Maintenance;
using Kv.Server.Membership;
using Kv.Server.Observers;
using Kv.Server.Opening;
using Kv.Server.Tls;
using Kv.Server.Tokens;
using Kv.Server.Usage;
using Kv.Server.Versions;
using Kv.Store;
using Kv.Store.Leases;
using Kv.Store.Watching;

namespace Kv.Server.Startup;

/// <summary>Builds the node's gRPC services and passes each one its dependencies.</summary>
internal sealed class NodeServices : IDisposable
{
    private readonly NodeConfiguration _configuration;
    private readonly OpenedMember _member;
    private readonly WatchHub _hub;
    private readonly Authorizer _authorizer;
    private readonly UserLogins _logins;
    private readonly ResponseHeaders _headers;
    private readonly Proposer _proposer;
    private readonly LeaseTtlHandler _leases;
    private readonly ProposalObserver _proposals;
    private readonly NodeDiagnostics _diagnostics;
    private readonly HistoryMonitor? _history;

    public NodeServices(
        NodeConfiguration configuration,
        OpenedMember member,
        ReplicatedMember replicated,
        INetwork network,
        PeerClient peers,
        WatchHub hub,
        LeaseExpiryTracker expiryTracker,
        UserLogins logins,
        MemoryBudget memory,
        NodeDiagnostics diagnostics)
    {
        _configuration = configuration;
        _member = member;
        _hub = hub;
        _logins = logins;
        ExpiryTracker = expiryTracker;
        StoreParts store = member.Store;
        RequestIds = new RequestIds(member.MemberId, TimeProvider.System.GetUtcNow());
        Budget = new CallBudget(memory, GrpcErrors.ToStatus(KvError.Overloaded));
        HeapLimit.Follow(bytes => Budget.Limits = MemoryLimits.ToLimits(configuration.Limits, bytes));
        _proposer = new Proposer(replicated.Inbox, RequestIds, replicated.View, configuration.Limits.RequestBytesMax);
        Backpressure = new Backpressure(ApiMethods.IsThrottledWrite, () => _proposer.Backlog.IsBusy);
        diagnostics.Metrics.Load.ReadFrom(Budget, _proposer);
        _diagnostics = diagnostics;
        _proposals = new ProposalObserver(diagnostics.Metrics.Server.Proposals, diagnostics.Metrics.Requests);
        Proposals = new RequestProposer(_proposer, _proposals, member.Store.Alarms);
        Reads = new LinearizableReads(
            replicated.Inbox, replicated.View, configuration.Timing.RequestTimeout, diagnostics);
        StoreMaintenance = new StoreMaintenance(store, member.Lanes.Apply, member.Pacer, diagnostics);
        Usage = new MemberUsage(store.Kv, configuration, TimeProvider.System, diagnostics.Log);
        Usage.ReportTo(diagnostics.Metrics.Usage);
        _history = replicated.HistoryMonitor;
        var room = new StoreRoom(store, configuration.Storage.QuotaBytes ?? 0, _history is not null);
        var gate = new WriteGate(room, _proposer.Backlog, TimeProvider.System) { OnWaiting = () => _history?.Signal() };
        Quota = CreateQuota(room, gate);
        RoomKeeper = _history is null ? null : new RoomKeeper(
            store, room, gate, _history, replicated.View, Proposals, StoreMaintenance, TimerLane.Shared,
            diagnostics.Log);
        member.CompactionPace.IsAnotherDue = () => RoomKeeper is { IsMemoryShort: true };
        member.CompactionPace.IsPrefixQuotaNear = () => Quota.Prefixes is { IsAnyHistoryHalfFull: true };
        _authorizer = new Authorizer(
            store.Auth, store, logins.Tokens, Reads.ConfirmAsync, configuration.Tls.Client.RequiresCertificates)
        {
            Refusals = new TokenRefusalLog(diagnostics.Log, TimeProvider.System),
        };
        _headers = new ResponseHeaders(member.ClusterId, member.MemberId, replicated.View, store.Kv);
        var leader = new LeaderForwarder(
            replicated.View, store.Members, peers, TimeProvider.System, configuration.Timing.RequestTimeout);
        LeadershipVerifier = CreateVerifier(replicated);
        _leases = new LeaseTtlHandler(expiryTracker, Proposals, LeadershipVerifier, Reads, leader);
        Reconfiguration = new Reconfiguration(
            member.MemberId,
            store.Members,
            new ConfChangeProposer(replicated.Inbox, RequestIds),
            replicated.Inbox,
            network,
            leader,
            configuration.Bootstrap.IsStrictAboutReconfiguration,
            new LearnerLimit(
                configuration.Bootstrap.LearnersMax, member.MemberId, store.Members, leader.Peers, diagnostics.Log),
            diagnostics.Metrics.Server.Role);
        Learner = new LearnerRule(member.MemberId, store.Members);
        Health = new NodeHealth(
            member.MemberId, configuration.Member.AnnouncedVersion, store, replicated.View, Reads, StoreMaintenance)
        {
            Memory = Budget,
        };
        Arrival = CreateTokenWaiter(replicated.View);
        RequireLeaderStreams =
            new RequireLeaderStreams(replicated.View, TimerLane.Shared, configuration.Timing.Election);
        Leadership = new Leadership(
            replicated.Inbox, replicated.View, TimeProvider.System, configuration.Timing.Election);
        Feed = new LogFeedGrpcService(member, replicated.View, Reads, _authorizer, TimeProvider.System)
        {
            QuotaBytes = Quota.Bytes,
        };
        Audit = AuditLog.Open(
            configuration.Usage, _authorizer, diagnostics.Metrics.Usage.AuditLinesDropped, diagnostics.Log);
    }

    public LogFeedGrpcService Feed { get; }

    public MemberUsage Usage { get; }

    /// <summary>Null if the audit log is off.</summary>
    public AuditLog? Audit { get; }

    public Reconfiguration Reconfiguration { get; }

    public Backpressure Backpressure { get; }

    public RequestProposer Proposals { get; }

    public LinearizableReads Reads { get; }

    public NodeHealth Health { get; }

    public Leadership Leadership { get; }

    public LeadershipVerifier LeadershipVerifier { get; }

    public RequireLeaderStreams RequireLeaderStreams { get; }

    public LearnerRule Learner { get; }

    public TokenApplyWaiter Arrival { get; }

    public StoreMaintenance StoreMaintenance { get; }

    public Quota Quota { get; }

    /// <summary>Null without <c>--compact-before-full</c>.</summary>
    public RoomKeeper? RoomKeeper { get; }

    public LeaseExpiryTracker ExpiryTracker { get; }

    public CallBudget Budget { get; }

    public PortUsers Clients { get; } = new(TimeProvider.System);

    public required TrustedConnections? ClientConnections { get; init; }

    /// <summary>The components that serve peer requests.</summary>
    public PeerServices ForPeers => new(Health, _authorizer, Reconfiguration, _leases, StoreMaintenance, Reads);

    private RequestIds RequestIds { get; }

    /// <summary>Adds all services to a server that has not started.</summary>
    public void AddTo(GrpcServer server)
    {
        StoreParts store = _member.Store;
        AddKv(server);
        var watching = new WatchObserver(_diagnostics.Metrics.Watch, _diagnostics.Metrics.Requests);
        server.Add(new WatchGrpcService(_hub, _authorizer, watching)
        {
            Audit = Audit,
            HasSpareStreams = _configuration.Limits.ConcurrentStreamsMax >= Node.StreamsMax,
        }.Bind());
        new LeaseGrpcService(store.Leases, ExpiryTracker, _leases, Proposals, Quota, Reads, _authorizer, _headers)
            .AddTo(server);
        server.Add(Cluster.BindService(new ClusterGrpcService(
            store.Members, Reconfiguration, Reads, _authorizer, _headers, TimeProvider.System)));
        var describer = new MemberDescriber(
            store, Health, Leadership.View, Quota, Usage.File, Clients, _diagnostics.Metrics, _headers,
            StoreMaintenance);
        server.Add(Etcdserverpb.Maintenance.BindService(new MaintenanceGrpcService(
            store,
            StoreMaintenance,
            Proposals,
            new DowngradeHandler(store.Members, Proposals, Reads),
            Leadership,
            _authorizer,
            _headers,
            describer)));
        server.Add(Kvoperator.MemberState.BindService(
            new MemberStateGrpcService(describer, Leadership.View.Rank, ClientConnections, _authorizer)));
        server.Add(Auth.BindService(new AuthGrpcService(
            Proposals, Reads, store.Auth, CreateAuthRoom(), _authorizer, _headers, _logins, TimeProvider.System,
            new Random())));
        server.Add(V3lockpb.Lock.BindService(new LockGrpcService(server.Local, _authorizer)));
        server.Add(V3electionpb.Election.BindService(new ElectionGrpcService(server.Local, _authorizer)));
        server.Add(Kvoperator.LogFeed.BindService(Feed));
        server.Add(Kvoperator.StoreUsage.BindService(new StoreUsageGrpcService(store.Kv, Usage, _authorizer)));
        server.Add(global::Grpc.Health.V1.Health.BindService(new HealthGrpcService()));
    }

    public void Dispose() => Audit?.Dispose();

    // A leadership confirmation is safe for one election timeout. Use half of that to allow for clock drift.
    private LeadershipVerifier CreateVerifier(ReplicatedMember replicated) => new(
        replicated.Inbox,
        new LeadershipProof(replicated.View, TimeProvider.System, _configuration.Timing.Election / 2));

    private TokenApplyWaiter CreateTokenWaiter(ReplicaView view) => new(
        _member.Store.Auth, _logins.Tokens, view, _authorizer, TimeProvider.System,
        _configuration.Timing.RequestTimeout);

    private Quota CreateQuota(StoreRoom room, WriteGate gate)
    {
        var quota = new Quota(_member.Store, Proposals, _member.MemberId, room, gate)
        {
            Memory = Budget,
            Prefixes = Usage.Quotas,
        };
        HeapLimit.Follow(bytes => quota.LeasesMax = MemoryLimits.LeasesMax(bytes));
        NodeGauges.ConnectLimits(_diagnostics.Metrics.StoreLimits, _member.Store, quota, _hub);
        return quota;
    }

    private AuthRoom CreateAuthRoom()
    {
        var room = new AuthRoom(_member.Store.Auth) { Memory = Budget };
        HeapLimit.Follow(bytes => room.BytesMax = MemoryLimits.AuthBytesMax(bytes));
        NodeGauges.ConnectAuthLimit(_diagnostics.Metrics.StoreLimits, _member.Store.Auth, room);
        return room;
    }

    private void AddKv(GrpcServer server)
    {
        var reads = new KvReadHandler(
            _member.Store.Kv,
            Reads,
            _authorizer,
            _headers,
            Learner,
            new ReadObserver(_diagnostics.Metrics, _configuration.Timing.SlowApply, _diagnostics.Log),
            _configuration.Limits.RequestBytesMax);
        var admission =
            new WriteAdmission(_member.Store.Kv, Budget, _configuration.Limits.MessageBytesMax, _diagnostics.Log);
        int txnOpsMax = _configuration.Limits.TxnOperationsMax;
        var revisions = new TxnRevisionCheck(_member.Store);
        var writes =
            new KvWriteHandler(_proposer, _authorizer, Quota, admission, reads, revisions, txnOpsMax, _proposals);
        server.AddUnary("/etcdserverpb.KV/Range", reads.RangeAsync);
        server.AddUnary("/etcdserverpb.KV/Put", writes.PutAsync);
        server.AddUnary("/etcdserverpb.KV/DeleteRange", writes.DeleteRangeAsync);
        server.AddUnary("/etcdserverpb.KV/Txn", writes.TxnAsync);
        server.Add(new KvCompactHandler(Proposals, StoreMaintenance, _authorizer, _headers, _history).Bind());
        server.Add(reads.BindRangeStream());
    }
}
