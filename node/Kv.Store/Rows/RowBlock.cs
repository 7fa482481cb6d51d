using System.Buffers;
using System.Runtime.InteropServices;
using Kv.Files;

namespace Kv.Store;

/// <summary>One or more packed rows, together with their joined CRC. Immutable.
/// <para>The bytes are outside the managed heap, because the heap's limit decides how many keys a member can hold, and
/// a store that fitted before the <see cref="RowList"/> existed must still fit. The lists of several commits share a
/// block, so none of them knows when it is unused. The finalizer therefore frees the bytes.</para></summary>
internal sealed class RowBlock : IPackedRows
{
    private readonly int _length;
    private readonly uint _crc;
    private readonly long _crcBytes;
    private nint _address;

    public unsafe RowBlock(ReadOnlySpan<RowSummary> rows)
    {
        (Count, Last) = (rows.Length, rows[^1].Revision);
        foreach (RowSummary row in rows)
        {
            _crc = row.AppendTo(_crc);
            _crcBytes += (long)row.KeyBytes + row.Bytes;
        }

        byte[] buffer = RowPacking.PackIntoRented(rows, out _length);
        _address = (nint)NativeMemory.Alloc((nuint)_length);
        buffer.AsSpan(0, _length).CopyTo(new Span<byte>((void*)_address, _length));
        ArrayPool<byte>.Shared.Return(buffer);
        RowMemory.NoteAllocated(_length);
    }

    ~RowBlock() => Free();

    public int Count { get; }

    public Revision Last { get; }

    /// <summary>Continues a CRC with all rows at once.</summary>
    public uint AppendTo(uint crc) => Crc32C.Join(crc, _crc, _crcBytes);

    public IEnumerable<RowSummary> Read()
    {
        RowSummary row = default;
        for (int offset = 0; offset < _length;)
        {
            row = Unpack(ref offset, row.Id.Main);
            yield return row;
        }
    }

    /// <summary>Frees the bytes without waiting for a garbage collection. Only the sole owner of a block may call
    /// this, after it has read the block for the last time.</summary>
    public unsafe void Free()
    {
        if (_address == 0)
            return;
        NativeMemory.Free((void*)_address);
        _address = 0;
        RowMemory.NoteFreed(_length);
    }

    private unsafe RowSummary Unpack(ref int offset, long previousMain)
    {
        Invariant.Require(_address != 0);
        RowSummary row = RowPacking.Unpack(new ReadOnlySpan<byte>((void*)_address, _length), ref offset, previousMain);

        // Otherwise the finalizer could free the bytes while they are being read.
        GC.KeepAlive(this);
        return row;
    }
}
