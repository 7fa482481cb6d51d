using System.Net;

namespace Kv.Grpc;

/// <summary>Why a port closed a connection or rejected a call on it.</summary>
public enum ConnectionLimit
{
    /// <summary>The port had too many connections.</summary>
    Connections,

    /// <summary>The port's connections held too much memory, and this one held the most.</summary>
    Memory,

    /// <summary>The client stopped reading from its socket.</summary>
    Stalled,
}

/// <summary>Limits the number and the memory of the connections of one kind of port. A connection counts from its
/// accept until its socket is closed, so idle connections and unfinished handshakes count too.
/// <para>If a port refused all newcomers when it is full, idle connections could lock out probes and peers. So a new
/// connection goes to the <see cref="Spare"/> quota if there is one, and otherwise replaces the least useful one.
/// </para></summary>
/// <param name="countMax">The maximum number of connections.</param>
/// <param name="bytesMax">The memory that their streams and buffers may hold together.</param>
public sealed class ConnectionQuota(int countMax = int.MaxValue, long bytesMax = long.MaxValue)
{
    // A lowered limit never goes below this divisor of the usual one.
    private const int AllowedPartMin = 16;

    private readonly Lock _lock = new();
    private readonly HashSet<ConnectionSlot> _slots = [];
    private readonly long[] _refused = new long[Enum.GetValues<ConnectionLimit>().Length];
    private long _bytes;
    private long _withheld;

    public int CountMax => countMax;

    /// <summary>The current limit on <see cref="Bytes"/>; see <see cref="Allow"/>.</summary>
    public long BytesMax => bytesMax - Volatile.Read(ref _withheld);

    /// <summary>Takes the connections that do not fit. They serve only probes, scrapes and unary priority calls, and
    /// move to this quota when it has room.</summary>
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

    /// <summary>The memory that the connections hold, each rounded down to <see cref="ConnectionSlot.GrainBytes"/>.
    /// It includes calls that outlive their connection.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>How often this limit has closed a connection or rejected a call.</summary>
    public long Refused(ConnectionLimit limit) => Interlocked.Read(ref _refused[(int)limit]);

    /// <summary>Lowers the limit on memory while the process needs it for something else, or raises it again, at most
    /// to where it started. Connections are closed until the rest fit.</summary>
    public void Allow(long bytes)
    {
        Volatile.Write(ref _withheld, bytesMax - Math.Clamp(bytes, bytesMax / AllowedPartMin, bytesMax));
        if (Bytes > BytesMax)
            EvictLargest();
    }

    /// <param name="abort">Closes the socket at once.</param>
    internal ConnectionSlot Admit(EndPoint? remote, Action abort)
    {
        var slot = new ConnectionSlot(this, remote, abort);
        ConnectionSlot? replaced;
        lock (_lock)
        {
            slot.IsSpare = _slots.Count >= countMax && Spare is not null;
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
            if (slot.IsSpare && _slots.Count < countMax && Spare!.Remove(slot))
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

    internal void AddBytes(long bytes)
    {
        if (Interlocked.Add(ref _bytes, bytes) > BytesMax && bytes > 0)
            EvictLargest();
    }

    internal void CountRefusal(ConnectionLimit limit, EndPoint? remote)
    {
        Interlocked.Increment(ref _refused[(int)limit]);
        OnRefused?.Invoke(limit, remote);
    }

    // Returns the connection that made room, if any: the one that has been idle longest. If all are busy it is the
    // newest, because a peer's streams are older than the requests that crowd them.
    private ConnectionSlot? Add(ConnectionSlot slot)
    {
        lock (_lock)
        {
            ConnectionSlot? replaced = null;
            if (_slots.Count >= countMax)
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

    // Rejecting new calls instead would let one client that never reads lock out all others.
    private void EvictLargest()
    {
        lock (_lock)
        {
            List<ConnectionSlot> open = [.. Slots().Where(slot => !slot.IsEvicted)];
            while (open.Sum(slot => slot.Bytes) > BytesMax && open.MaxBy(slot => slot.Bytes) is { } largest)
            {
                open.Remove(largest);
                largest.Evict(ConnectionLimit.Memory);
            }
        }
    }
}
