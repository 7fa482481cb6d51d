using System.Buffers;
using Kv.Raft;
using Kv.Wire;

namespace Kv.Replication;

/// <summary>Reads and writes consecutive log entries, as the log feed sends them and the archive stores them.
/// <code>
/// | term, varint | type, varint | length, varint | data |  | term, varint | ...
/// </code></summary>
public ref struct PackedEntries(ReadOnlySpan<byte> packed)
{
    private readonly ReadOnlySpan<byte> _packed = packed;

    /// <summary>The offset of the current entry.</summary>
    public int Start { get; private set; }

    /// <summary>The offset after the current entry.</summary>
    public int End { get; private set; }

    public ulong Term { get; private set; }

    public EntryType Type { get; private set; }

    public ReadOnlySpan<byte> Data { get; private set; }

    public static void Write(IBufferWriter<byte> output, int type, ulong term, ReadOnlySpan<byte> data)
    {
        Span<byte> space = output.GetSpan((3 * Varint.BytesMax) + data.Length);
        int length = Varint.Write(space, term);
        length += Varint.Write(space[length..], (ulong)type);
        length += Varint.Write(space[length..], (ulong)data.Length);
        data.CopyTo(space[length..]);
        output.Advance(length + data.Length);
    }

    /// <exception cref="InvalidDataException">The bytes end in the middle of an entry.</exception>
    public bool MoveNext()
    {
        Start = End;
        if (Start == _packed.Length)
            return false;
        Term = ReadNumber();
        Type = (EntryType)ReadNumber();
        ulong length = ReadNumber();
        if (length > (ulong)(_packed.Length - End))
            throw new InvalidDataException("an entry is cut short");
        Data = _packed.Slice(End, (int)length);
        End += (int)length;
        return true;
    }

    private ulong ReadNumber()
    {
        if (Varint.SizeOfNext(_packed[End..]) == 0)
            throw new InvalidDataException("an entry is cut short");
        End += Varint.Read(_packed[End..], out ulong number);
        return number;
    }
}
