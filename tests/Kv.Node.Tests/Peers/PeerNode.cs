using System.Collections.Concurrent;
using System.Net;
using System.Threading.Channels;
using Etcdserverpb;
using Kv.Memory;
using Kv.Peers;
using Kv.Peers.Inbound;
using Kv.Peers.Outbound;
using Kv.Primitives;
using Kv.Raft;
using Kv.Store;
using Kv.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Node.Tests.Peers;

/// <summary>A test member with a real transport and peer server, but no store or Raft. It records the messages and
/// reports that they would receive.</summary>
internal sealed class PeerNode : IPeerMember, IPeerObserver, IAsyncDisposable
{
    public static readonly TimeSpan WaitTimeout = Eventually.Deadline;

    private const int ReceivedMax = 100_000;

    private readonly Channel<Message> _received = Channel.CreateBounded<Message>(ReceivedMax);
    private readonly Channel<bool> _snapshotReports = Channel.CreateBounded<bool>(ReceivedMax);
    private readonly Lazy<PeerTransport> _transport;
    private PeerServer? _server;
    private long _sentBytes;
    private long _receivedBytes;
    private int _unreachable;
    private int _refused;
    private int _removals;
    private int _losses;
    private int _refusedClaims;

    public PeerNode(ulong id, Func<PeerTransportOptions, PeerTransportOptions>? change = null)
    {
        Id = new NodeId(id);
        var address = new IPEndPoint(IPAddress.Loopback, TestPorts.Next(IPAddress.Loopback));
        Url = $"http://{address}";
        EndPoint = address;

        // A test of a timeout sets that timeout, and a manual clock.
        var options = new PeerTransportOptions
        {
            PeerUrls = [Url],
            RedialInterval = TimeSpan.FromMilliseconds(5),
            DialTimeout = Eventually.Never,
            ReadTimeout = Eventually.Never,
            WriteTimeout = Eventually.Never,
            PostTimeout = Eventually.Never,
            SnapshotStallTimeout = Eventually.Never,
            Observer = this,
        };
        Options = change?.Invoke(options) ?? options;
        _transport = new Lazy<PeerTransport>(() => new PeerTransport(this, Options, NullLogger.Instance));
    }

    public ulong ClusterId { get; init; } = 0xC1;

    public NodeId Id { get; }

    public string Url { get; }

    public IPEndPoint EndPoint { get; }

    public PeerTransportOptions Options { get; }

    public PeerTransport Transport => _transport.Value;

    public TestSnapshots Source { get; } = new();

    public ISnapshotSink Sink { get; init; } = new CountingSink();

    /// <summary>Called with the path of each received page file.</summary>
    public Action<string>? OnPageFile { get; set; }

    public NodeVersions Versions { get; init; } = new("3.7.1", "3.7.0", "3.7.0");

    public IReadOnlyList<ClusterMember> Members { get; set; } = [];

    public ConcurrentDictionary<NodeId, bool> Removed { get; } = new();

    public ulong LastReadIndex { get; private set; }

    public byte[][] LeaseKeys { get; set; } = [];

    public Func<long, PeerResult<long>> KeepAlive { get; set; } = lease => PeerResult.Of(lease);

    public Func<NodeId, string, PeerResult<IReadOnlyList<ClusterMember>>> Promote { get; set; } =
        (_, _) => PeerResult.Refuse<IReadOnlyList<ClusterMember>>(404, "membership: ID not found");

    public Func<long, PeerResult<PeerHash>> Hash { get; set; } =
        _ => PeerResult.Refuse<PeerHash>(400, "mvcc: required revision has been compacted");

    /// <summary>The number of ReportUnreachable calls.</summary>
    public int Unreachable => Volatile.Read(ref _unreachable);

    /// <summary>The number of ReportRefused calls.</summary>
    public int Refused => Volatile.Read(ref _refused);

    public int Removals => Volatile.Read(ref _removals);

    /// <summary>The number of times a peer became inactive.</summary>
    public int Losses => Volatile.Read(ref _losses);

    /// <summary>What the metric of active peers would say about each peer that has been known.</summary>
    public ConcurrentDictionary<NodeId, bool> Active { get; } = new();

    /// <summary>Called before the observer learns of a new peer.</summary>
    public Action? BeforeKnown { get; set; }

    /// <summary>The number of requests refused because of their process.</summary>
    public int RefusedClaims => Volatile.Read(ref _refusedClaims);

    public long SentBytes => Volatile.Read(ref _sentBytes);

    public long ReceivedBytes => Volatile.Read(ref _receivedBytes);

    public ChannelReader<Message> Received => _received.Reader;

    /// <summary>Creates a node and starts listening.</summary>
    public static async Task<PeerNode> StartAsync(
        ulong id, Func<PeerTransportOptions, PeerTransportOptions>? change = null)
    {
        var node = new PeerNode(id, change);
        await node.ListenAsync();
        return node;
    }

    public async Task ListenAsync()
    {
        _server = new PeerServer(this, Transport, Sink, NullLogger.Instance);
        await _server.StartAsync([EndPoint]);
    }

    /// <summary>Stops the server but keeps the node's address.</summary>
    public async Task StopListeningAsync()
    {
        await _server!.DisposeAsync();
        _server = null;
    }

    /// <summary>Adds a peer that has answered without a process ID, as etcd does, and is unreachable now.</summary>
    public void AddEtcdPeer(NodeId id)
    {
        Transport.AddPeer(id, ["http://127.0.0.1:1"]);
        Assert.True(Transport.FindClaimed(id, out _).Guard.TryConfirm(ProcessClaims.Anonymous));
    }

    /// <summary>Makes each of them a peer of the others.</summary>
    public static void Join(params PeerNode[] nodes)
    {
        foreach (PeerNode node in nodes)
        {
            foreach (PeerNode other in nodes)
                node.Transport.AddPeer(other.Id, [other.Url]);
        }
    }

    /// <summary>Waits until streams are open in both directions, so that no message is sent by POST.</summary>
    public static async Task UntilConnectedAsync(params PeerNode[] nodes)
    {
        foreach (PeerNode node in nodes)
        {
            foreach (PeerNode other in nodes.Where(each => each != node))
                await UntilAsync(() => node.HasStreamsTo(other.Id), $"streams of {node.Id} to {other.Id}");
        }
    }

    /// <summary>Whether both outgoing streams to the peer are connected.</summary>
    public bool HasStreamsTo(NodeId peer) =>
        Transport.FindSender(peer, StreamKind.Appends) is { IsAttached: true }
        && Transport.FindSender(peer, StreamKind.Messages) is { IsAttached: true };

    public async Task<Message> NextAsync() => await _received.Reader.ReadAsync().AsTask().WaitAsync(WaitTimeout);

    public async Task<bool> NextSnapshotReportAsync() =>
        await _snapshotReports.Reader.ReadAsync().AsTask().WaitAsync(WaitTimeout);

    public static async Task UntilAsync(Func<bool> condition, string what)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(2));
        using var deadline = new CancellationTokenSource(WaitTimeout);
        while (!condition())
        {
            if (deadline.IsCancellationRequested)
                Assert.Fail($"not within {WaitTimeout}: {what}");
            await timer.WaitForNextTickAsync(CancellationToken.None);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Transport.DisposeAsync().AsTask().WaitAsync(WaitTimeout);
        if (_server is not null)
            await _server.DisposeAsync().AsTask().WaitAsync(WaitTimeout);
    }

    bool IPeerMember.IsRemoved(NodeId id) => Removed.ContainsKey(id);

    bool IPeerMember.Receive(Message message) => _received.Writer.TryWrite(message);

    Message? IPeerMember.AdmitSnapshot(Message message, string pageFile)
    {
        OnPageFile?.Invoke(pageFile);
        return message;
    }

    void IPeerMember.ReportUnreachable(NodeId id) => Interlocked.Increment(ref _unreachable);

    void IPeerMember.ReportRefused(NodeId id) => Interlocked.Increment(ref _refused);

    void IPeerMember.ReportSnapshot(NodeId id, bool isSuccess) => _snapshotReports.Writer.TryWrite(isSuccess);

    void IPeerMember.OnRemoved() => Interlocked.Increment(ref _removals);

    ValueTask<PeerResult<IReadOnlyList<ClusterMember>>> IPeerMember.PromoteAsync(
        NodeId id, string token, CancellationToken cancellationToken) => ValueTask.FromResult(Promote(id, token));

    ValueTask<PeerResult<PeerHash>> IPeerMember.HashAsync(
        long revision, HashSource source, CancellationToken cancellationToken) =>
        ValueTask.FromResult(Hash(revision));

    ValueTask<PeerResult<long>> IPeerMember.KeepAliveAsync(long lease, CancellationToken cancellationToken) =>
        ValueTask.FromResult(KeepAlive(lease));

    ValueTask<long[]> IPeerMember.KeepAllAliveAsync(long[] leases) =>
        ValueTask.FromResult(Array.ConvertAll(leases, lease => KeepAlive(lease).Value));

    ValueTask<PeerResult<LeaseTimeToLiveResponse>> IPeerMember.TimeToLiveAsync(
        LeaseTimeToLiveRequest request, ulong readIndex, CancellationToken cancellationToken)
    {
        LastReadIndex = readIndex;
        PeerResult<long> life = KeepAlive(request.ID);
        return ValueTask.FromResult(life.IsRefused
            ? PeerResult.Refuse<LeaseTimeToLiveResponse>(life.Status, life.Error)
            : PeerResult.Of(new LeaseTimeToLiveResponse
            {
                ID = request.ID,
                TTL = life.Value - 1,
                GrantedTTL = life.Value,
            }));
    }

    ValueTask<byte[][]> IPeerMember.ListLeaseKeysAsync(
        long lease, Reservation memory, CancellationToken cancellationToken) => ValueTask.FromResult(LeaseKeys);

    ValueTask<PeerResult<bool>> IPeerMember.IsDowngradeEnabledAsync(CancellationToken cancellationToken) =>
        ValueTask.FromResult(PeerResult.Of(false));

    void IPeerObserver.OnSent(NodeId to, long bytes) => Interlocked.Add(ref _sentBytes, bytes);

    void IPeerObserver.OnReceived(NodeId from, long bytes) => Interlocked.Add(ref _receivedBytes, bytes);

    void IPeerObserver.OnProcessRefused(NodeId from) => Interlocked.Increment(ref _refusedClaims);

    void IPeerObserver.OnKnown(NodeId peer, bool isKnown)
    {
        BeforeKnown?.Invoke();
        Active.TryAdd(peer, false);
    }

    void IPeerObserver.OnActive(NodeId peer, bool isActive)
    {
        Active.TryUpdate(peer, isActive, !isActive);
        if (!isActive)
            Interlocked.Increment(ref _losses);
    }
}
