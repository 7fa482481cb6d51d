using Kv.Files;
using Kv.Grpc;
using Kv.Peers;
using Kv.Peers.Inbound;
using Kv.Peers.Outbound;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Calls;
using Kv.Server.Configuration;
using Kv.Server.Heap;
using Kv.Server.Leaders;
using Kv.Server.Maintenance;
using Kv.Server.Membership;
using Kv.Server.Observers;
using Kv.Server.Opening;
using Kv.Server.Tls;
using Kv.Store;

namespace Kv.Server.Startup;

/// <summary>A node's peer networking: the transport, the peer server and the peer list.</summary>
internal sealed class PeerNetwork : IAsyncDisposable
{
    private readonly NodeConfiguration _configuration;
    private readonly OpenedMember _member;
    private readonly PeerMember _self;
    private readonly Func<IPeerRepairs, PeerServer> _createServer;
    private readonly NodeTls _tls;
    private readonly TaskCompletionSource _listening = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private PeerServer? _server;

    public PeerNetwork(
        NodeConfiguration configuration,
        OpenedMember member,
        NodeTls tls,
        Inbox inbox,
        IDisk disk,
        Action onRemoved,
        Action<string, CorruptDataException> onDamage,
        Action<Exception> onRefused,
        NodeDiagnostics diagnostics)
    {
        _configuration = configuration;
        _member = member;
        _tls = tls;
        Snapshots = new SnapshotFiles(disk, member.Files)
        {
            HasRoom = static () => GC.GetTotalMemory(forceFullCollection: false) < HeapLimit.Bytes / 2,
            OnProgress = diagnostics.Metrics.Peers.SnapshotProgress.Add,
        };
        _self = new PeerMember(
            member.ClusterId,
            new NodeId(member.MemberId),
            configuration.Member.AnnouncedVersion,
            member.Store,
            inbox,
            Snapshots,
            new V2KeysGuard(configuration.Bootstrap.DropsV2Keys),
            onRemoved,
            onRefused,
            diagnostics.Log);
        var options = new PeerTransportOptions
        {
            PeerUrls = [.. configuration.Member.AdvertisePeerUrls.Select(url => url.ToString())],
            Listening = _listening.Task,
            Pod = PodName.Find(),
            VerifiesProcesses = configuration.Member.VerifiesPeerProcesses,
            DialTimeout = DialTimeout(configuration.Timing),
            Tls = tls.CallPeer,
            ReadTimeout = configuration.Timing.PeerRead,
            WriteTimeout = configuration.Timing.PeerWrite,
            Observer = new PeerObserver(new NodeId(member.MemberId), diagnostics.Metrics.Peers),
            OnDamage = onDamage,
            Timers = TimerLane.Shared,
        };
        Transport = new PeerTransport(_self, options, diagnostics.Log);
        var received = new ReceivedPageFiles(
            disk,
            member.Files,
            diagnostics.Metrics.Disk.SnapshotFileSync.ObserveSince,
            diagnostics.Metrics.Disk.SnapshotFileSave.ObserveSince)
        {
            OnProgress = Snapshots.OnProgress,
        };
        _createServer = repairs => new PeerServer(_self, Transport, received, diagnostics.Log, repairs);
    }

    public PeerTransport Transport { get; }

    public SnapshotFiles Snapshots { get; }

    /// <summary>The timeout for connecting to a peer, as in etcd.</summary>
    public static TimeSpan DialTimeout(TimingSettings timing) => TimeSpan.FromSeconds(1) + timing.Election;

    /// <summary>Connects to the known peers and starts listening for them.</summary>
    /// <param name="reported">The member list received when this member joined.</param>
    /// <param name="changed">Called on every membership change.</param>
    /// <exception cref="IOException">An address is already in use.</exception>
    public async Task StartAsync(
        PeerServices services,
        IPeerRepairs repairs,
        PeerClient client,
        IReadOnlyList<ClusterMember> reported,
        Action changed,
        ConnectionQuota quota,
        CancellationToken cancellationToken)
    {
        _self.SetServices(services);
        var list = new PeerList(_member.MemberId, _member.Store.Members, reported, Transport);
        list.Update();
        _member.Store.Members.Changed = () =>
        {
            list.Update();
            changed();
        };
        _server = _createServer(repairs);
        await _server.StartAsync(
            ListenEndPoints.Of(_configuration.Member.ListenPeerUrls, _tls.Peers)
                .Select(port => port with { Quota = quota }),
            cancellationToken);
        client.IdentifyAs(Transport);
        _listening.SetResult();
    }

    /// <summary>Transfers leadership to the preferred or else the longest-connected voter before shutdown, so that the
    /// cluster need not wait for an election timeout. If the transfer times out, a normal election follows.</summary>
    public async Task HandOverAsync(Leadership leadership, CancellationToken cancellationToken)
    {
        LeaderRank rank = leadership.View.Rank;
        rank.IsLeaving = true;
        var heir = _member.Store.Members.Members
            .Where(member => !member.IsLearner && member.Id != _member.MemberId)
            .Select(member => (member.Id, Since: Transport.ActiveSince(new NodeId(member.Id))))
            .Where(member => member.Since is not null)
            .OrderBy(member => member.Id == rank.Heir.Value ? null : member.Since)
            .FirstOrDefault();
        if (heir.Since is null || !leadership.View.IsLeader)
            return;
        try
        {
            await leadership.MoveAsync(new NodeId(heir.Id), cancellationToken);
        }
        catch (global::Grpc.Core.RpcException)
        {
            // The transfer timed out.
        }
    }

    public async ValueTask DisposeAsync()
    {
        _member.Store.Members.Changed = null;
        await Transport.DisposeAsync();
        if (_server is not null)
            await _server.DisposeAsync();
    }
}
