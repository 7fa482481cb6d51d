using System.Net;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Client;
using Kv.Grpc;
using Kv.Memory;
using Kv.Node.Tests.Apply;
using Kv.Node.Tests.Logging;
using Kv.Node.Tests.Replication;
using Kv.Node.Tests.Store;
using Kv.Raft;
using Kv.Replication;
using Kv.Server;
using Kv.Server.Calls;
using Kv.Server.Consensus;
using Kv.Server.Leaders;
using Kv.Server.Leases;
using Kv.Server.Maintenance;
using Kv.Server.Membership;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Server.Pacing;
using Kv.Server.Tokens;
using Kv.Store;
using Kv.Store.Leases;
using Kv.Testing;
using Kv.Testing.Members;
using Kind = Authpb.Permission.Types.Type;
using LeaseService = Etcdserverpb.Lease;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Node.Tests.Calls;

/// <summary>Serves KV and Lease calls over HTTP/2 on a fake leader. Every write and linearizable read waits for the
/// cluster, and the test controls when and how it completes.</summary>
internal sealed class CallServer : IAsyncDisposable
{
    private const ulong Term = 1;

    private readonly NodeMetrics _metrics = new(() => []);
    private readonly Inbox _inbox = new(requestsMax: 100);
    private readonly Queue<ReplicaEvent> _asked = new();
    private readonly TaskCompletionSource<Exception> _damage = new();
    private readonly SimpleTokens _tokens;
    private readonly LearnerRule _learner;
    private readonly GrpcServer _server;
    private readonly PasswordLane _passwords = new(cost: 4);
    private readonly QuotaMonitor _quota;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _watching;
    private ClientChannel _channel = null!;
    private ulong _round;

    private CallServer(long quotaBytes, TimeProvider connectionTime, MemoryBudget memory)
    {
        StoreParts store = World.Store;
        ReplicaView view = Leading();
        var diagnostics = new NodeDiagnostics(_metrics, new RecordingLogger());
        var ids = new RequestIds(ApplyHarness.MemberId, Time.GetUtcNow());
        var proposer = new Proposer(_inbox, ids, view, requestBytesMax: 1 << 20);
        var proposals = new ProposalObserver(_metrics.Server.Proposals, _metrics.Requests);
        var log = new RequestProposer(proposer, proposals);
        var room = new StoreRoom(store, quotaBytes, compactsBeforeFull: false);
        var quota = new Quota(store, log, ApplyHarness.MemberId, room, new WriteGate(room, proposer.Backlog, Time));
        var headers = new ResponseHeaders(ApplyHarness.ClusterId, ApplyHarness.MemberId, view, store.Kv);
        _tokens = new SimpleTokens(Time, TimeSpan.FromMinutes(5));
        _learner = new LearnerRule(ApplyHarness.MemberId, store.Members);
        Reads = new LinearizableReads(_inbox, view, Eventually.Deadline, diagnostics);

        var authorizer = new Authorizer(store.Auth, store, _tokens, Reads.ConfirmAsync, takesCertificates: false);
        var reads = new KvReadHandler(
            store.Kv,
            Reads,
            authorizer,
            headers,
            _learner,
            new ReadObserver(_metrics, Eventually.Deadline, diagnostics.Log),
            messageBytes: 1 << 20);
        var budget = new CallBudget(memory, GrpcErrors.ToStatus(KvError.Overloaded));
        var guard = new WriteAdmission(store.Kv, budget, rowBytesMax: 1 << 20, diagnostics.Log);
        var writes = new KvWriteHandler(
            proposer, authorizer, quota, guard, reads, new TxnRevisionCheck(store), txnOpsMax: 128, proposals);
        ExpiryTracker = new LeaseExpiryTracker(store.Leases, Time, new LeaseExpiryOptions());
        var leader = new LeaderForwarder(view, store.Members, peers: null!, Time, Eventually.Deadline); // unused
        var proof = new LeadershipProof(view, Time, ElectionTimeout);
        TtlHandler = new LeaseTtlHandler(ExpiryTracker, log, new LeadershipVerifier(_inbox, proof), Reads, leader);

        _server = new GrpcServer(new GrpcServerOptions
        {
            Admission = _learner.Admit,
            BeginsQuickly = ApiMethods.BeginsQuickly,
            Budget = budget,
            Time = connectionTime,
            Faulted = new CallFaultHandler(diagnostics.Log, (_, damage) => _damage.TrySetResult(damage)).OnFaulted,
        });
        _server.AddUnary("/etcdserverpb.KV/Range", reads.RangeAsync);
        _server.AddUnary("/etcdserverpb.KV/Put", writes.PutAsync);
        _server.AddUnary("/etcdserverpb.KV/Txn", writes.TxnAsync);
        _server.Add(reads.BindRangeStream());
        var pacer = new UpkeepPacer(() => store.Backend.ConsistentIndex, quotaBytes, Time);
        var maintenance = new StoreMaintenance(store, new InlineLane(), pacer, diagnostics);
        _server.Add(new KvCompactHandler(log, maintenance, authorizer, headers).Bind());
        var leases =
            new LeaseGrpcService(store.Leases, ExpiryTracker, TtlHandler, log, quota, Reads, authorizer, headers);
        leases.AddTo(_server);
        AuthRoom = new AuthRoom(store.Auth) { Memory = budget };
        _server.Add(Auth.BindService(new AuthGrpcService(
            log, Reads, store.Auth, AuthRoom, authorizer, headers, new UserLogins(_tokens, _passwords), Time,
            new Random(1))));
        _quota = new QuotaMonitor(
            store, quotaBytes, new ApplyObserver(_metrics, store, Eventually.Deadline, diagnostics.Log));
        _watching = _quota.RunAsync(quota, _stop.Token);
    }

    public static TimeSpan ElectionTimeout { get; } = TimeSpan.FromSeconds(1);

    public ManualTime Time { get; } = new();

    /// <summary>The store. The test applies entries to it in place of the apply lane, concurrently with reads.
    /// </summary>
    public ApplyHarness World { get; } = new();

    public LinearizableReads Reads { get; }

    public LeaseTtlHandler TtlHandler { get; }

    public AuthRoom AuthRoom { get; }

    /// <summary>The lease clock, already promoted to leader.</summary>
    public LeaseExpiryTracker ExpiryTracker { get; }

    public KV.KVClient KeyValues => new(_channel);

    public LeaseService.LeaseClient Leases => new(_channel);

    public Auth.AuthClient Users => new(_channel);

    public string Address => $"http://{_server.EndPoints[0]}";

    public GrpcServer Server => _server;

    /// <summary>Completes with the corruption error that would stop a real node.</summary>
    public Task<Exception> Damage => _damage.Task;

    /// <param name="quotaBytes">The storage quota, or 0 for none.</param>
    /// <param name="connectionTime">The clock for the timeouts of connections. By default it stands still.</param>
    public static async Task<CallServer> StartAsync(
        long quotaBytes = 0, TimeProvider? connectionTime = null, MemoryBudget? memory = null)
    {
        var server = new CallServer(quotaBytes, connectionTime ?? new ManualTime(), memory ?? new());
        server.ExpiryTracker.Promote(Term, TimeSpan.Zero);
        await server._server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)]);
        server._channel = TestChannels.Open(server.Address);
        return server;
    }

    /// <summary>Waits for the next ReadIndex round and starts it, so later readers need a new round.</summary>
    public async Task<ReadBatch> NextRoundAsync()
    {
        ReadBatch batch = await NextUnbegunRoundAsync();
        batch.Context = ++_round;
        return batch;
    }

    /// <summary>Waits for the next ReadIndex round without starting it.</summary>
    public async Task<ReadBatch> NextUnbegunRoundAsync() => Assert.IsType<ReadBatch>(await NextAsync());

    /// <summary>Waits for the next proposal, applies it and returns it.</summary>
    /// <param name="meanwhile">Runs after the entry is applied, before its caller is answered.</param>
    public async Task<InternalRaftRequest> ApplyNextAsync(Action? meanwhile = null)
    {
        Proposal proposal = Assert.IsType<Proposal>(await NextAsync());
        byte[] entry = proposal.Entry.ToArray();
        KvError error = World.ApplyEntry(entry, proposal.Reply);
        meanwhile?.Invoke();
        Assert.True(proposal.TryClaim(proposal.Round));
        proposal.Settle(error, entryMayStillCome: false);
        proposal.Tell();
        return InternalRaftRequest.Parser.ParseFrom(entry);
    }

    /// <summary>Applies a request as if another member had proposed it.</summary>
    public void ApplyOfOthers(InternalRaftRequest request) =>
        _quota.OnApplied(request.ToByteArray(), World.Apply(request), reply: null);

    /// <summary>Enables auth with two users: root, and "u", who can read and write ["a", "c").</summary>
    public void TurnAuthOn()
    {
        foreach ((string user, string role) in (ReadOnlySpan<(string, string)>)[("root", "root"), ("u", "role")])
        {
            Must(new() { AuthRoleAdd = new() { Name = role } });
            Must(new() { AuthUserAdd = new() { Name = user, HashedPassword = "aGFzaA==" } });
            Must(new() { AuthUserGrantRole = new() { User = user, Role = role } });
            _tokens.Add(user, user);
        }

        var permission = new Authpb.Permission
        {
            PermType = Kind.Readwrite,
            Key = "a".Bytes(),
            RangeEnd = "c".Bytes(),
        };
        Must(new() { AuthRoleGrantPermission = new() { Name = "role", Perm = permission } });
        Must(new() { AuthEnable = new() });
    }

    /// <summary>Headers that authenticate a call as the given user.</summary>
    public static Metadata As(string user) => new() { { "token", user } };

    public void BecomeLearner()
    {
        byte[] self = MemberJson.Encode(MemberSetup.Member(ApplyHarness.MemberId));
        Assert.Equal(KvError.None, World.Store.Members.Apply(MemberChange.AddLearner, ApplyHarness.MemberId, self));
        _learner.Update();
    }

    public void Must(InternalRaftRequest request, string user = "") =>
        Assert.Equal(KvError.None, World.Apply(request, user));

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _watching;
        _channel.Dispose();
        await _server.DisposeAsync();
        _stop.Dispose();
        _passwords.Dispose();
        World.Dispose();
        _inbox.Dispose();
        _metrics.Dispose();
    }

    // The cluster has two voters, so the leader cannot confirm reads by itself.
    private static ReplicaView Leading()
    {
        var self = new NodeId(ApplyHarness.MemberId);
        var raft = new RaftNode(new RaftOptions { Id = self, Random = new Random(1) }, new RestoredState
        {
            HardState = new HardState(Term, self, Commit: 0),
            Conf = ConfState.OfVoters(self, new NodeId(ApplyHarness.MemberId + 1)),
        });
        var view = new ReplicaView();
        view.OnSoftState(new SoftState(self, RaftRole.Leader), Term, leaderChanged: true);
        view.Publish(raft, applied: 1, ownTermStart: 1);
        return view;
    }

    // Returns the next event that a call posted to the replica.
    private Task<object?> NextAsync() => Task.Run(() =>
    {
        while (_asked.Count == 0)
        {
            ReadOnlySpan<ReplicaEvent> taken = _inbox.Take(Eventually.Deadline);
            Assert.False(taken.IsEmpty, "Nobody asks for anything.");
            foreach (ReplicaEvent replicaEvent in taken)
                _asked.Enqueue(replicaEvent);
        }

        return _asked.Dequeue().Subject;
    });
}
