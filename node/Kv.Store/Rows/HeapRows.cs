using System.Buffers;

namespace Kv.Store;

/// <summary>Packed rows in an array of the managed heap. Immutable.</summary>
internal sealed class HeapRows : IPackedRows
{
    private readonly byte[] _packed;

    public HeapRows(ReadOnlySpan<RowSummary> rows)
    {
        byte[] buffer = RowPacking.PackIntoRented(rows, out int length);

        // A compaction keeps these arrays for seconds. In the young generation, collections would copy megabytes of
        // them while all clients wait, but they never move a pinned array.
        _packed = GC.AllocateUninitializedArray<byte>(length, pinned: true);
        buffer.AsSpan(0, length).CopyTo(_packed);
        ArrayPool<byte>.Shared.Return(buffer);
    }

    public IEnumerable<RowSummary> Read()
    {
        RowSummary row = default;
        for (int offset = 0; offset < _packed.Length;)
        {
            row = RowPacking.Unpack(_packed, ref offset, row.Id.Main);
            yield return row;
        }
    }
}
