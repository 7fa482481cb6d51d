using Google.Protobuf;
using Kv.Files;
using Kv.Interop.Tests.Matrix.Volumes;

namespace Kv.Interop.Tests.Matrix;

/// <summary>Finds the records of a sound WAL segment.</summary>
internal sealed class SegmentMap
{
    private const int LengthBytes = 8;
    private const ulong MetadataType = 1;
    private const ulong EntryType = 2;
    private const ulong StateType = 3;
    private const ulong ChecksumType = 4;

    private readonly List<Frame> _frames = [];
    private readonly int _end;

    public SegmentMap(Inode file)
    {
        byte[] bytes = file.ReadUsed();
        while (BitConverter.ToInt32(bytes, _end) is > 0 and var length)
        {
            (ulong[] numbers, byte[] content) = Parse(bytes.AsSpan(_end + LengthBytes, length).ToArray());
            var extent = new Extent(_end, LengthBytes + length, _end + LengthBytes + length - 1);
            _frames.Add(new Frame(numbers[1], (uint)numbers[2], content, extent));
            _end = (extent.End + 7) & ~7;
        }
    }

    public Extent Head => Last(MetadataType).Extent;

    public Extent LastEntry => Last(EntryType).Extent;

    public Extent LastState => Last(StateType).Extent;

    public Extent MiddleLength => new(Middle.Offset, LengthBytes, Middle.Offset + 2);

    public Extent MiddleBlock => BlockAround(_end / 2);

    public Extent EndBlock => BlockAround(LastEntry.ByteOffset - LengthBytes);

    public Extent Unused => BlockAround(_end + (8 * Inode.BlockBytes));

    private Extent Middle => _frames[_frames.Count / 2].Extent;

    /// <summary>Begins a new segment in a stopped member's log, as both programs do after 64 MB.</summary>
    public static void BeginNext(Inode root)
    {
        string path = Target.Segment(root, ^1);
        var map = new SegmentMap(root.At(path));
        root.At(path).Resize(map._end);
        var next = new Inode(isDirectory: false);
        uint checksum = map._frames[^1].Checksum;
        Append(next, ChecksumType, checksum, []);
        foreach (Frame frame in (Frame[])[map.Last(MetadataType), map.Last(StateType)])
        {
            checksum = Crc32C.Append(checksum, frame.Content);
            Append(next, frame.Type, checksum, frame.Content);
        }

        next.Resize(64_000_000);
        long sequence = Convert.ToInt64(Path.GetFileName(path)[..16], 16);
        ulong index = Parse(map.Last(EntryType).Content).Numbers[3];
        root.At(Target.LogPath).Children[$"{sequence + 1:x16}-{index + 1:x16}.wal"] = next;
    }

    private static Extent BlockAround(int offset) =>
        new(offset - (offset % Inode.BlockBytes), Inode.BlockBytes, offset);

    private static void Append(Inode file, ulong type, uint checksum, byte[] content)
    {
        byte[] record = new byte[Inode.BlockBytes];
        using var output = new CodedOutputStream(record);
        output.WriteTag(1, WireFormat.WireType.Varint);
        output.WriteUInt64(type);
        output.WriteTag(2, WireFormat.WireType.Varint);
        output.WriteUInt32(checksum);
        if (content.Length > 0)
        {
            output.WriteTag(3, WireFormat.WireType.LengthDelimited);
            output.WriteBytes(ByteString.CopyFrom(content));
        }

        int length = (int)output.Position;
        int pad = -length & 7;
        byte[] header = BitConverter.GetBytes((long)length);
        header[^1] = (byte)(pad == 0 ? 0 : 0x80 | pad);
        file.Write(file.Length, [.. header, .. record.AsSpan(0, length + pad)]);
    }

    // Records and entries both have up to three numbers, and one field of bytes.
    private static (ulong[] Numbers, byte[] Content) Parse(byte[] message)
    {
        ulong[] numbers = new ulong[4];
        byte[] content = [];
        using var input = new CodedInputStream(message);
        while (input.ReadTag() is > 0 and var tag)
        {
            if (WireFormat.GetTagWireType(tag) == WireFormat.WireType.Varint)
                numbers[WireFormat.GetTagFieldNumber(tag)] = input.ReadUInt64();
            else
                content = input.ReadBytes().ToByteArray();
        }

        return (numbers, content);
    }

    private Frame Last(ulong type) => _frames.Last(frame => frame.Type == type);

    private sealed record Frame(ulong Type, uint Checksum, byte[] Content, Extent Extent);
}
