using System.Buffers.Binary;
using Kv.Wire;

namespace Kv.Files.Log;

/// <summary>Buffers framed, checksummed records for a single write. The buffer is reused, so appending an entry does
/// not allocate.</summary>
internal sealed class RecordBuffer
{
    private const int StartBytes = 64 * 1024;
    private const int KeptBytesMax = 4 * 1024 * 1024;
    private const int RecordHeadMax = 32;

    private byte[] _bytes = new byte[StartBytes];

    public int Count { get; private set; }

    public ReadOnlySpan<byte> Written => _bytes.AsSpan(0, Count);

    /// <summary>The checksum of all content of the log so far.</summary>
    public uint Checksum { get; set; }

    public void AddChecksum() => Add(RecordType.Checksum, default, default);

    public void AddMetadata(LogMetadata metadata)
    {
        Span<byte> content = stackalloc byte[2 * ProtoWriter.FieldBytesMax];
        var writer = new ProtoWriter(content);
        writer.ExplicitNumber(1, metadata.NodeId);
        writer.ExplicitNumber(2, metadata.ClusterId);
        Add(RecordType.Metadata, writer.WrittenSpan, default);
    }

    public void AddEntry(int type, ulong term, ulong index, ReadOnlySpan<byte> data)
    {
        Span<byte> head = stackalloc byte[4 * ProtoWriter.FieldBytesMax];
        var writer = new ProtoWriter(head);
        writer.ExplicitNumber(1, (ulong)type);
        writer.ExplicitNumber(2, term);
        writer.ExplicitNumber(3, index);
        if (!data.IsEmpty)
            writer.Begin(4, data.Length);
        Add(RecordType.Entry, writer.WrittenSpan, data);
    }

    public void AddState(in LogState state)
    {
        Span<byte> content = stackalloc byte[3 * ProtoWriter.FieldBytesMax];
        var writer = new ProtoWriter(content);
        writer.ExplicitNumber(1, state.Term);
        writer.ExplicitNumber(2, state.Vote);
        writer.ExplicitNumber(3, state.Commit);
        Add(RecordType.State, writer.WrittenSpan, default);
    }

    public void AddSnapshot(in LogSnapshot snapshot)
    {
        Span<byte> head = stackalloc byte[3 * ProtoWriter.FieldBytesMax];
        var writer = new ProtoWriter(head);
        writer.ExplicitNumber(1, snapshot.Index);
        writer.ExplicitNumber(2, snapshot.Term);
        if (snapshot.ConfState is null)
        {
            Add(RecordType.Snapshot, writer.WrittenSpan, default);
            return;
        }

        byte[] confState = ConfStateCodec.Encode(snapshot.ConfState);
        writer.Begin(3, confState.Length);
        Add(RecordType.Snapshot, writer.WrittenSpan, confState);
    }

    public void Clear()
    {
        Count = 0;
        if (_bytes.Length > KeptBytesMax)
            _bytes = new byte[StartBytes];
    }

    /// <summary>A record whose content is <paramref name="head"/> followed by <paramref name="body"/>.</summary>
    private void Add(RecordType type, ReadOnlySpan<byte> head, ReadOnlySpan<byte> body)
    {
        Checksum = Crc32C.Append(Crc32C.Append(Checksum, head), body);

        int contentLength = head.Length + body.Length;
        Reserve(Frame.HeaderBytes + RecordHeadMax + contentLength + Frame.Alignment);
        Span<byte> frame = _bytes.AsSpan(Count);

        var record = new ProtoWriter(frame[Frame.HeaderBytes..]);
        record.ExplicitNumber(1, (ulong)type);
        record.ExplicitNumber(2, Checksum);
        if (contentLength > 0)
            record.Begin(3, contentLength);
        int at = Frame.HeaderBytes + record.Written;
        head.CopyTo(frame[at..]);
        body.CopyTo(frame[(at + head.Length)..]);

        int length = record.Written + contentLength;
        BinaryPrimitives.WriteUInt64LittleEndian(frame, Frame.EncodeLength(length));
        int end = (int)Frame.SpanOf(length);
        frame[(Frame.HeaderBytes + length)..end].Clear(); // stale buffer contents must not reach the disk
        Count += end;
    }

    private void Reserve(int bytes)
    {
        if (_bytes.Length - Count < bytes)
            Array.Resize(ref _bytes, Math.Max(_bytes.Length * 2, Count + bytes));
    }
}
