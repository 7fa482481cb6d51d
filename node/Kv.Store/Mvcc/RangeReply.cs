using System.Runtime.CompilerServices;
using Kv.Files;
using Kv.Wire;

namespace Kv.Store;

/// <summary>A range response, held as references to encoded KeyValues in the mapped file, in uncommitted batches or
/// (for keys-only responses) in its own memory. <see cref="CopyTo"/> encodes the <c>RangeResponse</c> in chunks, so a
/// response needs only 16 bytes per key plus the caller's buffer.
///
/// It pins its pages until it is disposed. It is pooled, so it must not be used afterwards. Not thread-safe.</summary>
public sealed class RangeReply : IStoreResponse
{
    private const int KeyValuesField = 2;
    private const int MoreField = 3;
    private const int CountField = 4;
    private const int StreamField = 1;
    private const int PrefixBytesMax = 6;
    private const int TailBytesMax = 2 + 11;
    private const int RowsAhead = 3;
    private const int ObjectBytes = 768;

    private static readonly ReplyPool<RangeReply> Pool = new(static () => new RangeReply());

    private readonly SliceList _slices = new();
    private readonly byte[] _ends = new byte[PrefixBytesMax + ReplyHeader.BytesMax + TailBytesMax];
    private StoreView? _view;
    private PendingArena? _own;
    private KeptChunks? _kept;
    private int _field;
    private bool _hasPendingRows;
    private long _keyValueBytes;
    private int _headLength;
    private int _tailLength;
    private int _next;
    private long _offset;
    private int _isRented;

    private RangeReply()
    {
    }

    /// <summary>The error, if the request failed.</summary>
    public KvError Error { get; internal set; }

    /// <summary>The store's revision when it was read.</summary>
    public long Revision { get; internal set; }

    /// <summary>The number of keys in the range, ignoring the limit and filters.</summary>
    public long Count { get; internal set; }

    /// <summary>Whether the limit truncated the result.</summary>
    public bool More { get; internal set; }

    /// <summary>The number of keys in the response.</summary>
    public int KeyCount => _slices.Count;

    public long EncodedBytes => _headLength + _keyValueBytes + _tailLength;

    /// <summary>The memory held until disposal: one reference per key, plus any KeyValues built for this response.
    /// </summary>
    public long HeldBytes => BytesFor(_slices.Count) + (_own?.Bytes ?? 0);

    /// <summary>Returns an encoded KeyValue, which is valid until the reply is disposed. It may have a value that a
    /// keys-only response omits.</summary>
    public ReadOnlySpan<byte> KeyValue(int index) => Read(_slices[index]);

    public int CopyTo(Span<byte> destination)
    {
        int copied = 0;
        while (copied < destination.Length && _next <= _slices.Count + 1)
        {
            if (!CopyPiece(destination, ref copied))
                break;
            _next++;
            _offset = 0;
        }

        return copied;
    }

    public long Shrink()
    {
        Shrink(_kept ?? new KeptChunks());
        return HeldBytes + _kept!.Bytes;
    }

    public void Dispose()
    {
        // A second call is a bug: if the reply has been rented again by then, it empties another read's response.
        Invariant.Require(Interlocked.Exchange(ref _isRented, 0) == 1);
        if (_view is { } view)
            Backend.Release(view);
        _view = null;
        _own = null;
        _kept = null;
        _slices.Clear();
        _keyValueBytes = 0;
        _headLength = 0;
        _tailLength = 0;
        Pool.Return(this);
    }

    internal static RangeReply Rent()
    {
        RangeReply reply = Pool.Rent();
        reply.Error = KvError.None;
        reply.Revision = 0;
        reply.Count = 0;
        reply.More = false;
        reply.OmitsValues = false;
        reply._field = KeyValuesField;
        reply._next = 0;
        reply._offset = 0;
        reply._isRented = 1;
        return reply;
    }

    /// <summary>Rents a reply with its own reference to a view that the caller holds.</summary>
    internal static RangeReply Rent(StoreView view)
    {
        RangeReply reply = Rent();
        bool isHeld = view.Pages.TryHold();
        Invariant.Require(isHeld);
        reply.Own(view);
        return reply;
    }

    internal static long BytesFor(long rows) => ObjectBytes + SliceList.BytesFor(rows);

    /// <param name="kept">May be shared by the replies of one view.</param>
    internal void Shrink(KeptChunks kept)
    {
        if (_kept is not null)
            return;
        for (int index = 0; _hasPendingRows && index < _slices.Count; index++)
        {
            if (_slices[index] is { IsInPages: false, Batch: not ValueSlice.OwnBatch } pending)
                kept.Keep(_view!, pending);
        }

        (_kept, _view) = (kept, new StoreView(_view!.Pages, batches: []));
    }

    internal SliceList Slices => _slices;

    /// <summary>Whether the values of stored rows are left out when the response is encoded.</summary>
    internal bool OmitsValues { get; set; }

    /// <summary>Takes ownership of the caller's reference to the view.</summary>
    internal void Own(StoreView view) => _view = view;

    /// <summary>Memory for KeyValues that are built for this response.</summary>
    internal PendingArena OwnArena => _own ??= new PendingArena();

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal ReadOnlySpan<byte> Read(ValueSlice slice) =>
        slice.IsInPages ? slice.Mapped
        : slice.Batch == ValueSlice.OwnBatch ? _own!.Span(slice.Place)
        : _kept is null ? _view!.Read(slice) : _kept.Read(slice);

    /// <summary>Encodes only the KeyValues, as a field of another message. Call after all have been added.</summary>
    internal void SealRows(int field)
    {
        _field = field;
        MeasureKeyValues();
    }

    /// <summary>Encodes the fields before and after the KeyValues. Call after all KeyValues have been added.</summary>
    internal void Seal(in ReplyHeader header)
    {
        MeasureKeyValues();
        var writer = new ProtoWriter(_ends);
        header.Write(ref writer, Revision);
        _headLength = writer.Written;
        SealTail();
    }

    /// <summary>Encodes the surrounding fields for a RangeStream message, which wraps the range response. Only the last
    /// message has the header, more and count fields.</summary>
    internal void SealForStream(in ReplyHeader header, bool isLast)
    {
        MeasureKeyValues();
        _tailLength = 0;
        if (isLast)
            SealTail();

        int headerLength = isLast ? header.SizeOf(Revision) : 0;
        var writer = new ProtoWriter(_ends);
        writer.Begin(StreamField, headerLength + _keyValueBytes + _tailLength);
        if (isLast)
            header.Write(ref writer, Revision);
        _headLength = writer.Written;
    }

    private Span<byte> Tail => _ends.AsSpan(_ends.Length - TailBytesMax);

    private bool IsCut(in ValueSlice slice) => OmitsValues && (slice.IsInPages || slice.Batch != ValueSlice.OwnBatch);

    private void MeasureKeyValues()
    {
        (_keyValueBytes, _hasPendingRows) = (0, false);
        for (int index = 0; index < _slices.Count; index++)
        {
            ref readonly ValueSlice slice = ref _slices[index];
            int length = IsCut(slice) ? KeyValueCodec.CutValue(Read(slice), out _, out _) : slice.Length;
            _keyValueBytes += ProtoWriter.SizeOfMessage(length);
            _hasPendingRows |= !slice.IsInPages;
        }
    }

    private void SealTail()
    {
        var writer = new ProtoWriter(Tail);
        writer.Number(MoreField, More ? 1 : 0);
        writer.Number(CountField, Count);
        _tailLength = writer.Written;
    }

    // Piece 0 is the header, then each KeyValue is one piece, and the trailing fields come last. Returns false if the
    // piece did not fit completely.
    private bool CopyPiece(Span<byte> destination, ref int copied)
    {
        if (_next == 0)
            return CopyPart(_ends.AsSpan(0, _headLength), 0, destination, ref copied);
        if (_next > _slices.Count)
            return CopyPart(Tail[.._tailLength], 0, destination, ref copied);

        ref readonly ValueSlice slice = ref _slices[_next - 1];
        if (IsCut(slice))
            return CopySplit(slice, destination, ref copied);
        if (_next + RowsAhead <= _slices.Count && _slices[_next - 1 + RowsAhead] is { IsInPages: true } ahead)
            CpuCache.Prefetch(ahead.Mapped);
        if (_offset > 0 || destination.Length - copied < PrefixBytesMax + slice.Length)
            return CopySplit(slice, destination, ref copied);

        var writer = new ProtoWriter(destination[copied..]);
        writer.Begin(_field, slice.Length);
        Read(slice).CopyTo(destination[(copied + writer.Written)..]);
        copied += writer.Written + slice.Length;
        return true;
    }

    // Copies a KeyValue that may span several chunks, or whose value is left out.
    private bool CopySplit(in ValueSlice slice, Span<byte> destination, ref int copied)
    {
        ReadOnlySpan<byte> start = Read(slice), end = [];
        int length = IsCut(slice) ? KeyValueCodec.CutValue(start, out start, out end) : slice.Length;
        Span<byte> prefix = stackalloc byte[PrefixBytesMax];
        var writer = new ProtoWriter(prefix);
        writer.Begin(_field, length);
        return CopyPart(prefix[..writer.Written], 0, destination, ref copied) &&
            CopyPart(start, writer.Written, destination, ref copied) &&
            CopyPart(end, writer.Written + start.Length, destination, ref copied);
    }

    // Copies the uncopied bytes of `part`, which begins at offset `start` of the current piece.
    private bool CopyPart(ReadOnlySpan<byte> part, int start, Span<byte> destination, ref int copied)
    {
        ReadOnlySpan<byte> left = part[(int)Math.Clamp(_offset - start, 0, part.Length)..];
        int fits = Math.Min(left.Length, destination.Length - copied);
        left[..fits].CopyTo(destination[copied..]);
        copied += fits;
        _offset += fits;
        return fits == left.Length;
    }
}
