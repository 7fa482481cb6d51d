using Kv.Raft;
using Microsoft.Extensions.Logging;

namespace Kv.Peers;

/// <summary>The kinds of connection between two members.</summary>
[Flags]
internal enum PeerLinks
{
    None = 0,
    AppendsIn = 1,
    MessagesIn = 2,
    AppendsOut = 4,
    MessagesOut = 8,

    /// <summary>Messages sent as individual POST requests.</summary>
    Posts = 16,
}

/// <summary>Tracks whether a peer is reachable, and since when. A peer is reachable while any link to it is up.
/// </summary>
internal sealed class PeerStatus(NodeId id, IPeerObserver observer, TimeProvider time, ILogger log)
{
    private const PeerLinks Streams =
        PeerLinks.AppendsIn | PeerLinks.MessagesIn | PeerLinks.AppendsOut | PeerLinks.MessagesOut;

    private readonly Lock _lock = new();
    private PeerLinks _up;
    private DateTimeOffset _since;
    private bool _isClosed;

    /// <summary>Null while the peer is unreachable.</summary>
    public DateTimeOffset? ActiveSince
    {
        get
        {
            lock (_lock)
                return _up == PeerLinks.None ? null : _since;
        }
    }

    public void SetUp(PeerLinks link)
    {
        lock (_lock)
        {
            if (_isClosed)
                return;
            bool isFirst = _up == PeerLinks.None;
            _up |= link;
            if (!isFirst)
                return;
            _since = time.GetUtcNow();

            // Notify inside the lock. Otherwise concurrent up and down events could be reordered and leave the metric
            // wrong.
            observer.OnActive(id, isActive: true);
            PeerLog.BecameActive(log, id);
        }
    }

    /// <param name="error">The reason to log.</param>
    public void SetDown(PeerLinks link, string error)
    {
        lock (_lock)
        {
            PeerLinks before = _up;
            _up &= ~link;

            // When the last stream goes down, clear the POST link too. POSTs are not used while a stream is up, so that
            // state may be stale.
            if ((before & Streams) != 0 && (_up & Streams) == 0)
                _up = PeerLinks.None;
            if (before == PeerLinks.None || _up != PeerLinks.None)
                return;
            observer.OnActive(id, isActive: false);
            PeerLog.BecameInactive(log, id, error);
        }
    }

    /// <summary>Reports the peer as unreachable for good, even if a request that is under way still succeeds.</summary>
    public void Close()
    {
        lock (_lock)
        {
            _isClosed = true;
            SetDown(_up, "stopped");
        }
    }
}
