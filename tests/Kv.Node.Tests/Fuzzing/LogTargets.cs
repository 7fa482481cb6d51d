using System.Buffers.Binary;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Snap;
using Kv.Testing;
using Kv.Wire;

namespace Kv.Node.Tests.Fuzzing;

/// <summary>The parsers of log segments and snapshot files. Checksums stop nearly all mutations, so two of the targets
/// compute them for the mutated content.</summary>
internal static class LogTargets
{
    private const string Folder = "/wal";

    private static readonly LogOptions Options = new(SegmentBytes: 2048);
    private static readonly LogConfState Members = ReadMembers();

    public static FuzzTarget Bytes { get; } = new(() => [Segment()], AcceptsSegment);

    public static FuzzTarget Records { get; } = new(
        () => [FuzzTarget.Join(RecordsOf(Segment()))], input => AcceptsSegment(ToSegment(FuzzTarget.Split(input))));

    public static FuzzTarget Snap { get; } = new(() => [SnapContent()], AcceptsSnapContent);

    private static LogConfState ReadMembers() =>
        ConfStateCodec.TryDecode([0x08, 1, 0x08, 2, 0x10, 3], out LogConfState? members) ? members : null!;

    private static byte[] Segment()
    {
        var records = new RecordBuffer();
        records.AddChecksum();
        records.AddMetadata(new LogMetadata(1, 2));
        records.AddSnapshot(default);
        foreach ((ulong term, ulong index) in (ReadOnlySpan<(ulong, ulong)>)[(1, 1), (1, 2), (1, 3), (2, 3), (2, 4)])
        {
            records.AddEntry(type: 0, term, index, new byte[100 * (index % 3)]);
            records.AddState(new LogState(term, Vote: 1, Commit: index - 1));
        }

        records.AddSnapshot(new LogSnapshot(2, 1, Members));
        return records.Written.ToArray();
    }

    // A record is its type, followed by its content.
    private static List<byte[]> RecordsOf(ReadOnlySpan<byte> segment)
    {
        List<byte[]> records = [];
        while (!segment.IsEmpty && Frame.TryDecodeLength(segment, out long length))
        {
            Assert.True(Frame.TryParse(segment.Slice(Frame.HeaderBytes, (int)length), out Frame frame));
            records.Add([(byte)frame.Type, .. frame.Content]);
            segment = segment[(int)Frame.SpanOf(length)..];
        }

        return records;
    }

    private static byte[] ToSegment(IEnumerable<byte[]> records)
    {
        List<byte> segment = [];
        uint checksum = 0;
        foreach (byte[] record in records.Where(record => record.Length > 0))
        {
            checksum = Crc32C.Append(checksum, record.AsSpan(1));
            byte[] frame = new byte[record.Length + 64];
            var writer = new ProtoWriter(frame.AsSpan(Frame.HeaderBytes));
            writer.ExplicitNumber(1, record[0]);
            writer.ExplicitNumber(2, checksum);
            writer.Bytes(3, record.AsSpan(1));
            BinaryPrimitives.WriteUInt64LittleEndian(frame, Frame.EncodeLength(writer.Written));
            segment.AddRange(frame.AsSpan(0, (int)Frame.SpanOf(writer.Written)));
        }

        return [.. segment];
    }

    private static bool AcceptsSegment(byte[] segment)
    {
        using var disk = new SimulatedDisk(new Random(1));
        disk.CreateDirectory(Folder);
        using (IFile file = disk.Open($"{Folder}/{default(SegmentName)}", FileAccessMode.Create))
            file.Write(0, segment);
        try
        {
            IReadOnlyList<LogSnapshot> snapshots = LogReader.Summarize(disk, Folder).Snapshots;
            LogSnapshot from = snapshots.Count > 0 ? snapshots[^1] : default;
            LogWriter.Open(disk, Folder, from, Options, out LogWriter writer);
            writer.Dispose();
            return true;
        }
        catch (CorruptDataException)
        {
            return false;
        }
    }

    private static byte[] SnapContent()
    {
        var reader = new ProtoReader(new SnapFile(5, 2, Members, "{}"u8.ToArray()).Encode());
        Assert.True(reader.MoveNext() && reader.MoveNext());
        return reader.Span().ToArray();
    }

    private static bool AcceptsSnapContent(byte[] content)
    {
        var file = new ProtoWriter(new byte[content.Length + 32]);
        file.ExplicitNumber(1, Crc32C.Compute(content));
        file.ExplicitBytes(2, content);
        return (SnapFile.Decode(content, out _) ?? SnapFile.Decode(file.WrittenSpan, out _)) is not null;
    }
}
