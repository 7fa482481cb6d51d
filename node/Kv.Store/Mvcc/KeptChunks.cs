namespace Kv.Store;

/// <summary>The chunks of uncommitted batches that a response refers to. Holding the <see cref="StoreView"/> instead
/// would keep whole batches in memory, and slow clients that read at different times would each keep different ones.
/// </summary>
internal sealed class KeptChunks
{
    // Indexed by batch and chunk, as a ValueSlice is.
    private byte[]?[]?[] _batches = [];

    public long Bytes { get; private set; }

    public void Keep(StoreView view, in ValueSlice slice)
    {
        if (_batches.Length == 0)
            _batches = new byte[]?[]?[view.Batches.Length];
        ref byte[]?[]? chunks = ref _batches[slice.Batch];
        int number = slice.Place.Chunk;
        if (chunks is null || number >= chunks.Length)
            Array.Resize(ref chunks, (2 * number) + 1);
        if (chunks[number] is not null)
            return;
        chunks[number] = view.Batches[slice.Batch].Arena.Chunk(number);
        Bytes += chunks[number]!.Length;
    }

    public ReadOnlySpan<byte> Read(ValueSlice slice) =>
        _batches[slice.Batch]![slice.Place.Chunk].AsSpan(slice.Place.Offset, slice.Length);
}
