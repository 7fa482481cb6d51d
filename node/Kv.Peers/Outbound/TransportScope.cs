using Kv.Raft;
using Microsoft.Extensions.Logging;

namespace Kv.Peers.Outbound;

/// <summary>State shared by all parts of the transport.</summary>
internal sealed class TransportScope(IPeerMember member, PeerTransportOptions options, ILogger log) : IDisposable
{
    private int _isRemoved;

    public IPeerMember Member => member;

    public PeerTransportOptions Options => options;

    public ILogger Log => log;

    public PeerHttp Http { get; } = new(member, options);

    /// <summary>Used only by <see cref="ProcessLookup"/>, so it has no idle connections to a process that has lost its
    /// address.</summary>
    public PeerClient Lookups { get; } = new(options.DialTimeout, options.Tls);

    public InboundMessageFilter Intake { get; } = new(member, options.Observer);

    public LinkMonitor Watch { get; } = new(options.ReadTimeout, options.Timers);

    /// <summary>Called when a peer responds that this member was removed from the cluster.</summary>
    public void OnRemoved(NodeId peer)
    {
        if (Interlocked.Exchange(ref _isRemoved, 1) != 0)
            return;
        PeerLog.FoundRemoved(log, member.Id, peer);
        member.OnRemoved();
    }

    public void Dispose()
    {
        Watch.Dispose();
        Http.Dispose();
        Lookups.Dispose();
    }
}

/// <summary>State shared by all connections to one peer.</summary>
internal sealed class PeerScope(NodeId id, IEnumerable<string> urls, TransportScope transport)
{
    private static readonly TimeSpan RefusalLogInterval = TimeSpan.FromSeconds(10);

    public NodeId Id => id;

    public TransportScope Transport => transport;

    public PeerTransportOptions Options => transport.Options;

    public ILogger Log => transport.Log;

    public UrlPicker Urls { get; } = new(urls);

    public PeerStatus Status { get; } = new(id, transport.Options.Observer, transport.Options.Time, transport.Log);

    public ProcessGuard Guard { get; } = new(transport.Options.Time);

    public LogThrottle RefusalLog { get; } = new(RefusalLogInterval, transport.Options.Time);

    /// <summary>A message to the peer was dropped or lost.</summary>
    public void OnLost()
    {
        transport.Options.Observer.OnSendFailed(id);
        transport.Member.ReportUnreachable(id);
    }
}
