using System.Buffers;

namespace Kv.Store;

/// <summary>Limits the memory of responses that have been built, but not yet passed to their connections. Thread-safe.
/// </summary>
public interface IResponseBudget
{
    bool TryReserve(long bytes);

    void Release(long bytes);
}

/// <summary>A reusable buffer for one encoded response. A small request can have a huge response, so the store reserves
/// the memory before it builds one.</summary>
public sealed class ResponseBuffer(IResponseBudget? budget = null) : IBufferWriter<byte>
{
    /// <summary>A response up to this size needs no reservation. A larger one stays valid after <see cref="Clear"/>.
    /// </summary>
    public const int SmallBytes = 4096;

    private const int FirstBytes = 256;

    private byte[] _bytes = [];
    private int _start;
    private int _end;
    private long _reserved;

    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(_start.._end);

    /// <summary>The size of the array that holds <see cref="Written"/>.</summary>
    public int Capacity => _bytes.Length;

    /// <summary>Raises a writer's reservation to this many bytes. Other kinds of writer have no limit.</summary>
    internal static bool TryReserve(IBufferWriter<byte> writer, long bytes) =>
        bytes <= SmallBytes || writer is not ResponseBuffer buffer || buffer.TryReserve(bytes);

    /// <summary>Grows an array. A fragmented heap may have no room for a large one, although the budget has.</summary>
    internal static bool TryResize(ref byte[] bytes, long length)
    {
        try
        {
            if (length > bytes.Length)
                Array.Resize(ref bytes, (int)length);
            return true;
        }
        catch (OutOfMemoryException)
        {
            return false;
        }
    }

    /// <summary>Reserves and allocates the memory for a whole response.</summary>
    internal static bool TryMakeRoom(IBufferWriter<byte> writer, long bytes) =>
        bytes <= SmallBytes
        || writer is not ResponseBuffer buffer
        || (buffer.TryReserve(bytes) && TryResize(ref buffer._bytes, bytes));

    public void Advance(int count) => _end += count;

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        int needed = _end + Math.Max(sizeHint, 1);
        if (needed > _bytes.Length)
            Array.Resize(ref _bytes, Math.Max(needed, _end == 0 ? FirstBytes : 2 * _end));
        return _bytes.AsMemory(_end);
    }

    /// <summary>Empties the buffer, and releases its reservation.</summary>
    public void Clear()
    {
        (_start, _end) = (0, 0);
        if (_bytes.Length > SmallBytes)
            _bytes = [];
        if (_reserved == 0)
            return;
        budget?.Release(_reserved);
        _reserved = 0;
    }

    /// <summary>Takes over an array that holds the whole response, instead of copying it.</summary>
    internal void Adopt(byte[] bytes, int start, int end) => (_bytes, _start, _end) = (bytes, start, end);

    private bool TryReserve(long bytes)
    {
        if (bytes > _reserved && budget?.TryReserve(bytes - _reserved) == false)
            return false;
        _reserved = Math.Max(_reserved, bytes);
        return true;
    }
}
