namespace Kv.Server.Peers.Wire;

/// <summary>Reads the fields of a protobuf message in place. Malformed input, or a value with the wrong wire type,
/// stops the reader and sets <see cref="IsMalformed"/>. It exposes positions so that the caller can slice the buffer
/// instead of copying.</summary>
internal ref struct FieldReader(ReadOnlySpan<byte> message)
{
    private const int VarintKind = 0;
    private const int Fixed64Kind = 1;
    private const int BytesKind = 2;
    private const int Fixed32Kind = 5;
    private const int VarintBytesMax = 10;

    private readonly ReadOnlySpan<byte> _message = message;
    private int _kind;

    /// <summary>The offset of the next unread tag or value.</summary>
    public int Position { get; private set; }

    public int Field { get; private set; }

    public bool IsMalformed { get; private set; }

    /// <summary>Advances to the next field, or returns false at the end. The caller must then read or skip the value.
    /// </summary>
    public bool Next()
    {
        if (Position == _message.Length || IsMalformed)
            return false;
        ulong tag = Varint();
        if (tag >> 3 is 0 or > int.MaxValue)
            return Fail();
        Field = (int)(tag >> 3);
        _kind = (int)(tag & 7);
        return !IsMalformed;
    }

    public ulong Number()
    {
        if (_kind == VarintKind)
            return Varint();
        Fail();
        return 0;
    }

    public bool IsTrue() => Number() != 0;

    /// <summary>Reads a length-delimited value and moves <see cref="Position"/> past it.</summary>
    public ReadOnlySpan<byte> Bytes()
    {
        if (_kind != BytesKind)
        {
            Fail();
            return default;
        }

        ulong length = Varint();
        return IsMalformed ? default : Take(length);
    }

    public void Skip()
    {
        switch (_kind)
        {
            case VarintKind:
                Varint();
                break;
            case Fixed64Kind:
                Take(sizeof(ulong));
                break;
            case BytesKind:
                Bytes();
                break;
            case Fixed32Kind:
                Take(sizeof(uint));
                break;
            default:
                Fail(); // these messages never use protobuf groups
                break;
        }
    }

    /// <summary>Reads the numbers of a repeated field, packed or unpacked.</summary>
    public void NumbersTo(List<ulong> numbers)
    {
        if (_kind == VarintKind)
        {
            numbers.Add(Varint());
            return;
        }

        var packed = new FieldReader(Bytes());
        while (packed.Position < packed._message.Length && !packed.IsMalformed)
            numbers.Add(packed.Varint());
        if (packed.IsMalformed)
            Fail();
    }

    /// <summary>Counts consecutive length-delimited fields with the current field number, including the current field.
    /// Does not advance the reader.</summary>
    public readonly int CountRun()
    {
        FieldReader ahead = this;
        int count = 0;
        do
        {
            ahead.Bytes();
            count++;
        }
        while (!ahead.IsMalformed && ahead.Next() && ahead.Field == Field);
        return count;
    }

    private ReadOnlySpan<byte> Take(ulong length)
    {
        if (length > (ulong)(_message.Length - Position))
        {
            Fail();
            return default;
        }

        ReadOnlySpan<byte> taken = _message.Slice(Position, (int)length);
        Position += (int)length;
        return taken;
    }

    private ulong Varint()
    {
        ReadOnlySpan<byte> rest = _message[Position..];
        if (!rest.IsEmpty && rest[0] < 0x80)
        {
            Position++;
            return rest[0];
        }

        ulong number = 0;
        for (int at = 0; at < rest.Length && at < VarintBytesMax; at++)
        {
            number |= unchecked((ulong)(rest[at] & 0x7F) << (7 * at));
            if (rest[at] < 0x80)
            {
                Position += at + 1;
                return number;
            }
        }

        Fail();
        return 0;
    }

    private bool Fail()
    {
        IsMalformed = true;
        Position = _message.Length;
        return false;
    }
}
