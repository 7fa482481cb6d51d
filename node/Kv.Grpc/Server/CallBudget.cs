using System.Runtime.InteropServices;
using Grpc.Core;
using Kv.Memory;

namespace Kv.Grpc;

/// <summary>Admits calls and their requests. A call that does not fit is rejected before its request is read, so that
/// overload neither slows all calls down nor exhausts memory. A small call costs two interlocked additions.</summary>
/// <param name="memory">Its part for requests gets its size from <see cref="Limits"/>.</param>
/// <param name="refusal">The status returned to rejected calls.</param>
public sealed class CallBudget(MemoryBudget memory, Status refusal)
{
    private readonly long[] _refused = new long[Enum.GetValues<CallLimit>().Length];
    private Cells _cells;
    private long _uploadBytes;
    private volatile bool _isMemoryFull;

    public MemoryBudget Memory => memory;

    public CallLimits Limits
    {
        get;
        set => (field, memory.Requests.BytesMax) = (value, value.BytesMax);
    } = new(int.MaxValue, MemoryBudget.Unlimited, MemoryBudget.Unlimited);

    public Status Refusal => refusal;

    /// <summary>The number of calls in flight, excluding priority calls and those that wait for their client or
    /// for memory.</summary>
    public long Calls => Volatile.Read(ref _cells.Calls);

    /// <summary>The bytes reserved for requests.</summary>
    public long Bytes => memory.Requests.Bytes;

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
        if (Interlocked.Increment(ref _cells.Calls) <= Limits.CallsMax)
            return true;
        Leave();
        CountRefusal(CallLimit.Calls);
        return false;
    }

    internal void Leave() => Interlocked.Decrement(ref _cells.Calls);

    /// <summary>Reserves bytes, or returns false if that would exceed a limit. An oversized reservation succeeds if it
    /// is the only one, because it could otherwise never succeed.</summary>
    /// <param name="isAlone">Whether the connection has only one request at a time, as in HTTP/1.1.</param>
    internal bool TryHold(long bytes, MemoryShare connection, bool isAlone = false)
    {
        bool fitsConnection = isAlone || connection.Bytes == 0 || connection.Bytes + bytes <= Limits.ConnectionBytesMax;
        if (fitsConnection && connection.TryReserve(bytes))
            return true;
        connection.Part.OnRefused();
        CountRefusal(fitsConnection ? CallLimit.Bytes : CallLimit.ConnectionBytes);
        return false;
    }

    /// <summary>Counts bytes that an <see cref="Upload"/> reserves until it is complete, however long that takes.
    /// </summary>
    internal bool TryAddUpload(long bytes)
    {
        long total = Interlocked.Add(ref _uploadBytes, bytes);
        if (total == bytes || total <= Limits.BytesMax / 4 * 3)
            return true;
        RemoveUpload(bytes);
        return false;
    }

    internal void RemoveUpload(long bytes) => Interlocked.Add(ref _uploadBytes, -bytes);

    // Padded so that the counter has its own cache line, regardless of the object's alignment.
    [StructLayout(LayoutKind.Explicit, Size = 128)]
    private struct Cells
    {
        [FieldOffset(64)]
        public long Calls;
    }
}

/// <summary>Counts the calls in flight on one connection. Stored as a connection feature.</summary>
internal sealed class ConnectionLoad
{
    private int _calls;

    /// <summary>The number of calls in flight that count towards <see cref="Backpressure"/>.</summary>
    public int Calls => Volatile.Read(ref _calls);

    public void BeginCall() => Interlocked.Increment(ref _calls);

    public void EndCall() => Interlocked.Decrement(ref _calls);
}
