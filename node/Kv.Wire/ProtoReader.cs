using System.Diagnostics.CodeAnalysis;

namespace Kv.Wire;

/// <summary>Reads protobuf fields in place. Malformed input ends the message and sets <see cref="IsMalformed"/>, so
/// callers need only one check at the end. A value of the wrong wire type is malformed, as in etcd. A value that
/// the caller does not read is skipped.</summary>
[SuppressMessage("Naming", "CA1720:Identifier contains type name",
    Justification = "They are named after the types of protobuf that they read.")]
public ref struct ProtoReader(ReadOnlySpan<byte> message)
{
    public const int Varint = 0;
    public const int Fixed64 = 1;
    public const int Bytes = 2;
    public const int Fixed32 = 5;

    private const int StartGroup = 3;
    private const int EndGroup = 4;
    private const int NoValue = -1;
    private const int GroupDepthMax = 32;

    private ReadOnlySpan<byte> _rest = message;
    private int _type = NoValue; // the wire type of the value that is not read yet

    public bool IsMalformed { get; private set; }

    /// <summary>The number of the field whose value is read next.</summary>
    public int Field { get; private set; }

    public bool MoveNext()
    {
        if (_type != NoValue)
            Skip(depth: 0);
        if (_rest.IsEmpty)
            return false;

        ulong tag = Varint64();
        if (tag is > uint.MaxValue or < 1 << 3)
        {
            Fail();
            return false;
        }

        Field = (int)(tag >> 3);
        _type = (int)(tag & 7);
        return !IsMalformed;
    }

    public ulong UInt64() => Expect(Varint) ? Varint64() : 0;

    public long Int64() => unchecked((long)UInt64());

    public int Int32() => unchecked((int)Int64());

    public bool Boolean() => Int64() != 0;

    public ReadOnlySpan<byte> Span() => Expect(Bytes) ? Take(Varint64()) : default;

    /// <summary>Reads a length-delimited value as a slice of <paramref name="owner"/>, which must be the memory of the
    /// whole message.</summary>
    public ReadOnlyMemory<byte> Slice(ReadOnlyMemory<byte> owner)
    {
        int length = Span().Length;
        return length == 0 ? default : owner.Slice(owner.Length - _rest.Length - length, length);
    }

    /// <summary>Reads the numbers of a repeated field, packed or unpacked.</summary>
    public void AddNumbersTo(List<ulong> numbers)
    {
        if (_type == Varint)
        {
            numbers.Add(UInt64());
            return;
        }

        var packed = new ProtoReader(Span());
        while (!packed._rest.IsEmpty)
            numbers.Add(packed.Varint64());
        if (packed.IsMalformed)
            Fail();
    }

    /// <summary>Counts the consecutive fields that have the current number, without advancing.</summary>
    public readonly int CountRun()
    {
        ProtoReader ahead = this;
        int count = 1;
        while (ahead.MoveNext() && ahead.Field == Field)
            count++;
        return count;
    }

    private void Skip(int depth)
    {
        int type = _type;
        _type = NoValue;
        switch (type)
        {
            case Varint:
                Varint64();
                break;
            case Fixed64:
                Take(sizeof(ulong));
                break;
            case Bytes:
                Take(Varint64());
                break;
            case Fixed32:
                Take(sizeof(uint));
                break;
            case StartGroup when depth < GroupDepthMax:
                SkipGroup(Field, depth);
                break;
            default:
                Fail();
                break;
        }
    }

    private void SkipGroup(int field, int depth)
    {
        while (MoveNext())
        {
            if (_type == EndGroup)
            {
                _type = NoValue;
                if (Field != field)
                    Fail();
                return;
            }

            Skip(depth + 1);
        }

        Fail();
    }

    private bool Expect(int type)
    {
        if (_type == type)
        {
            _type = NoValue;
            return true;
        }

        Fail();
        return false;
    }

    private ReadOnlySpan<byte> Take(ulong length)
    {
        if (length > (ulong)_rest.Length)
        {
            Fail();
            return default;
        }

        ReadOnlySpan<byte> taken = _rest[..(int)length];
        _rest = _rest[(int)length..];
        return taken;
    }

    private ulong Varint64()
    {
        if (!_rest.IsEmpty && _rest[0] < 0x80)
        {
            ulong single = _rest[0];
            _rest = _rest[1..];
            return single;
        }

        ulong value = 0;
        for (int index = 0; index < Wire.Varint.BytesMax && index < _rest.Length; index++)
        {
            byte part = _rest[index];
            value |= (ulong)(part & 0x7F) << (7 * index);
            if (part < 0x80)
            {
                _rest = _rest[(index + 1)..];
                return value;
            }
        }

        Fail();
        return 0;
    }

    private void Fail()
    {
        IsMalformed = true;
        _rest = default;
    }
}
