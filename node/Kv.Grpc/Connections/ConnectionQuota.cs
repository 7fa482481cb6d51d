using System.Net;
using System.Net.Sockets;
using Kv.Memory;

namespace Kv.Grpc;

/// <summary>Why a port closed a connection or rejected a call on it.</summary>
public enum ConnectionLimit
{
    /// <summary>The port had too many connections.</summary>
    Connections,

    /// <summary>The client had stalled, and other clients lacked the memory that it held.</summary>
    Memory,

    /// <summary>The client stopped reading from its socket.</summary>
    Stalled,

    /// <summary>The client had paused streams whose memory other calls lacked. Only those streams were reset.</summary>
    Paused,
}

/// <summary>Limits the number of connections on one kind of port, and holds their memory budget. A connection counts
/// from when it is accepted until its socket is closed, so idle connections and unfinished handshakes count too.
/// <para>If a full port refused all new connections, idle ones could lock out probes and peers. So a new connection
/// goes to the <see cref="Spare"/> quota if there is one, and otherwise replaces an existing connection.
/// </para></summary>
/// <param name="countMax">The maximum number of connections.</param>
/// <param name="memory">Unlimited by default.</param>
public sealed class ConnectionQuota(int countMax = int.MaxValue, MemoryBudget? memory = null)
{
    /// <summary>A client counts as stalled after this many calls of <see cref="CloseStalled"/> without progress.
    /// </summary>
    public const int StallChecks = 10;

    private readonly Lock _lock = new();
    private readonly HashSet<ConnectionSlot> _slots = [];
    private readonly long[] _refused = new long[Enum.GetValues<ConnectionLimit>().Length];

    /// <summary>The maximum number of connections. Lowering it does not close existing ones.</summary>
    public int CountMax { get; set; } = countMax;

    public MemoryBudget Memory { get; } = memory ?? new();

    /// <summary>The overflow quota for connections that arrive while this quota is full. They serve only probes,
    /// scrapes and unary priority calls, and move to this quota when it has room.</summary>
    public ConnectionQuota? Spare { get; init; }

    /// <summary>Called with the client's address for each refusal. Must not block.</summary>
    public Action<ConnectionLimit, EndPoint?>? OnRefused { get; init; }

    public int Count
    {
        get
        {
            lock (_lock)
                return _slots.Count;
        }
    }

    /// <summary>How often this limit has closed a connection or rejected a call.</summary>
    public long Refused(ConnectionLimit limit) => Interlocked.Read(ref _refused[(int)limit]);

    /// <summary>Closes the connections of stalled clients that hold memory which other clients need. A lack of memory
    /// closes a connection in no other case. If a client has only paused some streams, those are reset instead. Call
    /// it once a second, from one thread.</summary>
    public void CloseStalled()
    {
        foreach (ConnectionSlot slot in Slots())
            slot.CheckStall(StallChecks);
    }

    /// <param name="abort">Closes the socket at once.</param>
    internal ConnectionSlot Admit(EndPoint? remote, Socket? socket, Action abort)
    {
        var slot = new ConnectionSlot(this, remote, socket, abort);
        ConnectionSlot? replaced;
        lock (_lock)
        {
            slot.IsSpare = _slots.Count >= CountMax && Spare is not null;
            replaced = (slot.IsSpare ? Spare! : this).Add(slot);
        }

        if (replaced is not null)
        {
            CountRefusal(ConnectionLimit.Connections, replaced.Remote);
            replaced.Abort();
        }

        return slot;
    }

    internal bool TryPromote(ConnectionSlot slot)
    {
        lock (_lock)
        {
            if (slot.IsSpare && _slots.Count < CountMax && Spare!.Remove(slot))
            {
                _slots.Add(slot);
                slot.IsSpare = false;
            }

            return !slot.IsSpare;
        }
    }

    internal void Release(ConnectionSlot slot)
    {
        lock (_lock)
            (slot.IsSpare ? Spare! : this).Remove(slot);
    }

    internal void CountRefusal(ConnectionLimit limit, EndPoint? remote)
    {
        Interlocked.Increment(ref _refused[(int)limit]);
        OnRefused?.Invoke(limit, remote);
    }

    // If the quota is full, removes and returns the connection that has been idle longest. If all are busy, it picks
    // the newest, because a peer's long-lived streams are older than a burst of requests and must survive it.
    private ConnectionSlot? Add(ConnectionSlot slot)
    {
        lock (_lock)
        {
            ConnectionSlot? replaced = null;
            if (_slots.Count >= CountMax)
            {
                replaced = _slots.Where(each => !each.IsBusy).MinBy(each => each.UsedAt)
                    ?? _slots.MaxBy(each => each.UsedAt)!;
                _slots.Remove(replaced);
            }

            _slots.Add(slot);
            return replaced;
        }
    }

    private bool Remove(ConnectionSlot slot)
    {
        lock (_lock)
            return _slots.Remove(slot);
    }

    private ConnectionSlot[] Slots()
    {
        lock (_lock)
            return [.. _slots, .. Spare?.Slots() ?? []];
    }
}
