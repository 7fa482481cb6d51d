using System.Buffers.Binary;
using Kv.Wire;

namespace Kv.Files.Log;

/// <summary>The on-disk format of one WAL record.
/// <code>
/// 0                      8                    8 + length
/// | length | 0x80 + pad  | walpb.Record       | pad zeros |
///   7 bytes    1 byte      1 type
///                          2 crc    of all content in the WAL up to and including this record
///                          3 content (omitted if empty)
/// </code>
/// The length is little-endian, and the eighth byte is 0 if there is no padding. Padding aligns frames to
/// 8 bytes, so a length field never crosses a sector boundary and cannot be torn. A zero length ends the
/// segment; the rest of the file is preallocated space.</summary>
internal readonly ref struct Frame
{
    public const int HeaderBytes = sizeof(ulong);
    public const int Alignment = 8;

    private const ulong LengthMask = (1UL << 56) - 1;
    private const int PadShift = 56;
    private const ulong PadFlag = 0x80;

    public Frame(RecordType type, uint checksum, ReadOnlySpan<byte> content)
    {
        Type = type;
        Checksum = checksum;
        Content = content;
    }

    public RecordType Type { get; }

    public uint Checksum { get; }

    public ReadOnlySpan<byte> Content { get; }

    public static ulong EncodeLength(int length)
    {
        int pad = PadAfter(length);
        ulong flags = pad == 0 ? 0 : PadFlag | (uint)pad;
        return (uint)length | (flags << PadShift);
    }

    /// <summary>The size of the frame for a record of this length, including header and padding.</summary>
    public static long SpanOf(long length) => HeaderBytes + length + PadAfter(length);

    public static int PadAfter(long length) => (int)((Alignment - (length % Alignment)) % Alignment);

    /// <summary>Decodes a length field. Returns false if it is invalid.</summary>
    public static bool TryDecodeLength(ReadOnlySpan<byte> header, out long length)
    {
        ulong field = BinaryPrimitives.ReadUInt64LittleEndian(header);
        length = (long)(field & LengthMask);
        int pad = PadAfter(length);
        return length > 0 && field >> PadShift == (pad == 0 ? 0 : PadFlag | (uint)pad);
    }

    /// <summary>Parses a record, given without header and padding. Returns false if it is invalid.</summary>
    public static bool TryParse(ReadOnlySpan<byte> record, out Frame frame)
    {
        var reader = new ProtoReader(record);
        ulong type = 0;
        ulong checksum = 0;
        ReadOnlySpan<byte> content = default;
        while (reader.MoveNext())
        {
            switch (reader.Field)
            {
                case 1:
                    type = reader.UInt64();
                    break;
                case 2:
                    checksum = reader.UInt64();
                    break;
                case 3:
                    content = reader.Span();
                    break;
            }
        }

        frame = new Frame((RecordType)Math.Min(type, int.MaxValue), unchecked((uint)checksum), content);
        return !reader.IsMalformed && type != 0 && checksum <= uint.MaxValue;
    }
}
