using System.Runtime.InteropServices;
using Grpc.Core;

namespace Kv.Grpc;

/// <summary>Limits the number and memory of calls in flight. A call that does not fit is rejected before its request is
/// read, so that overload neither slows all calls down nor exhausts memory. A small call costs two interlocked
/// additions: one when it starts, and one when all but the last 64 KiB of its response has been sent.</summary>
/// <param name="limits">The limits to enforce.</param>
/// <param name="refusal">The status returned to rejected calls.</param>
public sealed class CallBudget(CallLimits limits, Status refusal)
{
    /// <summary>Messages up to this size are not counted in bytes, because they fit into the fixed overhead of a call.
    /// </summary>
    public const int SmallBytes = 4096;

    private readonly long[] _refused = new long[Enum.GetValues<CallLimit>().Length];
    private Cells _cells;
    private volatile bool _isMemoryFull;

    public CallLimits Limits => limits;

    public Status Refusal => refusal;

    /// <summary>The number of calls in flight, excluding priority calls.</summary>
    public long Calls => Volatile.Read(ref _cells.Calls);

    /// <summary>The bytes reserved by calls in flight.</summary>
    public long Bytes => Volatile.Read(ref _cells.Bytes);

    /// <summary>Whether stored data has nearly filled the memory.</summary>
    public bool IsMemoryFull
    {
        get => _isMemoryFull;
        set => _isMemoryFull = value;
    }

    /// <summary>Admits a call that may store more data. A rejection counts under <see cref="CallLimit.Bytes"/>.
    /// </summary>
    public bool TryGrow()
    {
        if (!_isMemoryFull)
            return true;
        CountRefusal(CallLimit.Bytes);
        return false;
    }

    public void CountRefusal(CallLimit limit) => Interlocked.Increment(ref _refused[(int)limit]);

    /// <summary>Calls refused so far because of this limit.</summary>
    public long Refused(CallLimit limit) => Interlocked.Read(ref _refused[(int)limit]);

    internal bool TryEnter()
    {
        if (Interlocked.Increment(ref _cells.Calls) <= limits.CallsMax)
            return true;
        Leave();
        CountRefusal(CallLimit.Calls);
        return false;
    }

    internal void Leave() => Interlocked.Decrement(ref _cells.Calls);

    /// <summary>Reserves bytes, or returns false if that would exceed a limit. An oversized reservation succeeds if it
    /// is the only one, because it could otherwise never succeed.</summary>
    internal bool TryHold(long bytes, ConnectionLoad? connection)
    {
        long all = Interlocked.Add(ref _cells.Bytes, bytes);
        long own = connection?.Add(bytes) ?? bytes;
        bool fits = all <= limits.BytesMax || all == bytes;
        bool fitsConnection = own <= limits.ConnectionBytesMax || own == bytes;
        if (fits && fitsConnection)
            return true;
        ReleaseBytes(bytes, connection);
        CountRefusal(fits ? CallLimit.ConnectionBytes : CallLimit.Bytes);
        return false;
    }

    /// <summary>Reserves bytes without checking the limits, for memory that is already allocated.</summary>
    internal void Hold(long bytes, ConnectionLoad? connection)
    {
        Interlocked.Add(ref _cells.Bytes, bytes);
        connection?.Add(bytes);
    }

    internal void ReleaseBytes(long bytes, ConnectionLoad? connection)
    {
        Interlocked.Add(ref _cells.Bytes, -bytes);
        connection?.Add(-bytes);
    }

    // Padded so that each counter has its own cache line, regardless of the object's alignment.
    [StructLayout(LayoutKind.Explicit, Size = 192)]
    private struct Cells
    {
        [FieldOffset(64)]
        public long Calls;

        [FieldOffset(128)]
        public long Bytes;
    }
}

/// <summary>Counts the calls and bytes in flight on one connection. Stored as a connection feature.</summary>
internal sealed class ConnectionLoad
{
    private long _bytes;
    private int _calls;

    /// <summary>The number of calls in flight that count towards <see cref="Backpressure"/>.</summary>
    public int Calls => Volatile.Read(ref _calls);

    public long Add(long bytes) => Interlocked.Add(ref _bytes, bytes);

    public void BeginCall() => Interlocked.Increment(ref _calls);

    public void EndCall() => Interlocked.Decrement(ref _calls);
}
