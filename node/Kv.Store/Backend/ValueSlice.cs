namespace Kv.Store;

/// <summary>The location of an encoded KeyValue in the mapped file or in an uncommitted batch. It is valid while its
/// view is held. It takes only 16 bytes, because a large range keeps one per key.</summary>
internal readonly struct ValueSlice
{
    /// <summary>A special batch number for bytes in the response's own memory.</summary>
    public const int OwnBatch = (1 << BatchBits) - 1;

    private const int BatchBits = 8;
    private const int InPages = -1;

    private readonly long _position;
    private readonly int _source;

    public unsafe ValueSlice(ReadOnlySpan<byte> mapped)
    {
        fixed (byte* start = mapped)
            _position = (long)start;
        Length = mapped.Length;
        _source = InPages;
    }

    public ValueSlice(int batch, PendingBytes place)
    {
        Invariant.Require(batch <= OwnBatch);
        _position = place.Offset;
        Length = place.Length;
        _source = (place.Chunk << BatchBits) | batch;
    }

    public int Length { get; }

    public bool IsInPages => _source == InPages;

    public int Batch => _source & OwnBatch;

    public PendingBytes Place => new(_source >> BatchBits, (int)_position, Length);

    public unsafe ReadOnlySpan<byte> Mapped => new((byte*)_position, Length);
}
