using Kv.Memory;

namespace Kv.Store;

/// <summary>The response to a write or a transaction: encoded bytes, with references to rows in between. A small
/// request can have a huge response, and this keeps it at 16 bytes per row. The buffer is reusable.
/// <code>
///   bytes:  | header | framing |      | framing |      | ...
///   rows:                      ▲ RangeReply     ▲ RangeReply
/// </code></summary>
public sealed class ResponseBuffer : IStoreResponse
{
    private const int FirstBytes = 256;

    private byte[] _bytes = [];
    private int _length;
    private List<Insertion>? _insertions;
    private long _insertedBytes;
    private long _insertedHeldBytes;
    private KeptChunks? _kept;

    // The position of CopyTo: the next insertion, and the bytes that have been copied of the buffer.
    private int _next;
    private int _copied;

    public long EncodedBytes => _length + _insertedBytes;

    public long HeldBytes => _bytes.Length + _insertedHeldBytes;

    /// <summary>The current end of the response.</summary>
    internal Position End => new(_length, _insertions?.Count ?? 0, EncodedBytes);

    public int CopyTo(Span<byte> destination)
    {
        Span<byte> room = destination;
        while (true)
        {
            Insertion? next = _next < _insertions?.Count ? _insertions[_next] : null;
            int count = Math.Min((next?.Offset ?? _length) - _copied, room.Length);
            _bytes.AsSpan(_copied, count).CopyTo(room);
            _copied += count;
            room = room[count..];
            room = room[(next?.Rows.CopyTo(room) ?? 0)..];
            if (next is null || room.IsEmpty)
                return destination.Length - room.Length;
            _next++;
        }
    }

    public long Shrink()
    {
        if (_insertions is null)
            return HeldBytes;
        _kept ??= new KeptChunks();
        foreach (Insertion insertion in _insertions)
            insertion.Rows.Shrink(_kept);
        return HeldBytes + _kept.Bytes;
    }

    /// <summary>Moves the response to a new buffer, so that this one can be reused.</summary>
    public ResponseBuffer Detach()
    {
        var moved = (ResponseBuffer)MemberwiseClone();
        (_bytes, _insertions) = ([], null);
        Dispose();
        return moved;
    }

    /// <summary>Empties the buffer, and releases its rows.</summary>
    public void Dispose()
    {
        _insertions?.ForEach(static insertion => insertion.Rows.Dispose());
        (_insertions, _kept) = (null, null);
        (_length, _insertedBytes, _insertedHeldBytes, _next, _copied) = (0, 0, 0, 0, 0);
        if (_bytes.Length > MemoryBudget.SmallBytes)
            _bytes = [];
    }

    /// <summary>Appends bytes for the caller to fill.</summary>
    internal Span<byte> Append(int length)
    {
        if (_length + length > _bytes.Length)
            Array.Resize(ref _bytes, Math.Max(_length + length, Math.Max(FirstBytes, 2 * _bytes.Length)));
        _length += length;
        return _bytes.AsSpan(_length - length, length);
    }

    /// <summary>Appends rows, and takes ownership of them. They are copied if that needs less memory.</summary>
    internal void Append(RangeReply rows)
    {
        if (rows.EncodedBytes <= Math.Max(rows.HeldBytes, MemoryBudget.SmallBytes - _length))
        {
            using (rows)
                rows.CopyTo(Append((int)rows.EncodedBytes));
            return;
        }

        (_insertions ??= []).Add(new Insertion(rows) { Offset = _length });
        _insertedBytes += rows.EncodedBytes;
        _insertedHeldBytes += rows.HeldBytes;
    }

    /// <summary>Inserts bytes for the caller to fill, at a position saved earlier from <see cref="End"/>.</summary>
    internal Span<byte> Insert(in Position at, int length)
    {
        int moved = _length - at.Offset;
        Append(length);
        _bytes.AsSpan(at.Offset, moved).CopyTo(_bytes.AsSpan(at.Offset + length));
        for (int index = at.Insertions; index < _insertions?.Count; index++)
            _insertions[index].Offset += length;
        return _bytes.AsSpan(at.Offset, length);
    }

    internal readonly record struct Position(int Offset, int Insertions, long EncodedBytes);

    private sealed record Insertion(RangeReply Rows)
    {
        public int Offset { get; set; }
    }
}
