using Kv.Files.Log;
using Kv.Wire;

namespace Kv.Files.Snap;

/// <summary>The contents of a <c>.snap</c> file: the membership at a log index, and etcd's v2 store as JSON, which
/// lists the members. The v3 keys are in the database file.
/// <code>
/// snappb.snapshot   1 crc    CRC-32C of the data
///                   2 data   raftpb.Snapshot   1 data      the v2 store
///                                              2 metadata  1 conf_state  2 index  3 term
/// </code>
/// etcd up to 3.6 needs this file to start, so it is required for a rollback to those versions.</summary>
public sealed record SnapFile(ulong Index, ulong Term, LogConfState Members, ReadOnlyMemory<byte> Document)
{
    private const int CrcField = 1;
    private const int DataField = 2;

    public byte[] Encode()
    {
        byte[] members = ConfStateCodec.Encode(Members);
        var metadata = new ProtoWriter(new byte[members.Length + (3 * ProtoWriter.FieldBytesMax)]);
        metadata.ExplicitBytes(1, members);
        metadata.ExplicitNumber(2, Index);
        metadata.ExplicitNumber(3, Term);

        int size = Document.Length + metadata.Written + (2 * ProtoWriter.FieldBytesMax);
        var snapshot = new ProtoWriter(new byte[size]);
        snapshot.ExplicitBytes(1, Document.Span);
        snapshot.ExplicitBytes(2, metadata.WrittenSpan);

        var file = new ProtoWriter(new byte[size + (2 * ProtoWriter.FieldBytesMax)]);
        file.ExplicitNumber(CrcField, Crc32C.Compute(snapshot.WrittenSpan));
        file.ExplicitBytes(DataField, snapshot.WrittenSpan);
        return file.WrittenSpan.ToArray();
    }

    /// <summary>Parses a whole file. If it is invalid, returns null and sets <paramref name="fault"/>.</summary>
    public static SnapFile? Decode(ReadOnlySpan<byte> file, out string fault)
    {
        ulong checksum = 0;
        ReadOnlySpan<byte> data = default;
        var reader = new ProtoReader(file);
        while (reader.MoveNext())
        {
            if (reader.Field == CrcField)
                checksum = reader.UInt64();
            else if (reader.Field == DataField)
                data = reader.Span();
        }

        fault = (reader.IsMalformed, data.IsEmpty || checksum == 0) switch
        {
            (true, _) => "the snapshot file cannot be parsed",
            (_, true) => "the snapshot file is empty",
            _ => "",
        };
        if (fault.Length > 0)
            return null;

        uint computed = Crc32C.Compute(data);
        if (checksum != computed)
        {
            fault = $"checksum mismatch: stored {checksum:x8}, computed {computed:x8}";
            return null;
        }

        SnapFile? snap = DecodeSnapshot(data);
        fault = snap is null ? "the snapshot's content cannot be parsed" : "";
        return snap;
    }

    private static SnapFile? DecodeSnapshot(ReadOnlySpan<byte> message)
    {
        ReadOnlySpan<byte> document = default;
        ReadOnlySpan<byte> metadata = default;
        var reader = new ProtoReader(message);
        while (reader.MoveNext())
        {
            if (reader.Field == 1)
                document = reader.Span();
            else if (reader.Field == 2)
                metadata = reader.Span();
        }

        return !reader.IsMalformed && TryDecodeMetadata(metadata, out LogSnapshot snapshot)
            ? new SnapFile(snapshot.Index, snapshot.Term, snapshot.ConfState!, document.ToArray())
            : null;
    }

    private static bool TryDecodeMetadata(ReadOnlySpan<byte> message, out LogSnapshot snapshot)
    {
        ulong index = 0;
        ulong term = 0;
        LogConfState? members = null;
        bool isWhole = true;
        var reader = new ProtoReader(message);
        while (reader.MoveNext())
        {
            switch (reader.Field)
            {
                case 1:
                    isWhole = ConfStateCodec.TryDecode(reader.Span(), out members);
                    break;
                case 2:
                    index = reader.UInt64();
                    break;
                case 3:
                    term = reader.UInt64();
                    break;
            }
        }

        snapshot = new LogSnapshot(index, term, members);
        return isWhole && !reader.IsMalformed && members is not null;
    }
}
