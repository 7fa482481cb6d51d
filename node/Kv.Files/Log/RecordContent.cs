using Kv.Wire;

namespace Kv.Files.Log;

/// <summary>Parses the payloads of WAL records. Each method returns false if the payload is malformed. No
/// checksum covers a record's type, and one bit turns an entry into a hard state, so each refuses the other.</summary>
internal static class RecordContent
{
    public static bool TryReadMetadata(ReadOnlySpan<byte> content, out LogMetadata metadata)
    {
        ulong node = 0;
        ulong cluster = 0;
        var reader = new ProtoReader(content);
        while (reader.MoveNext())
        {
            if (reader.Field == 1)
                node = reader.UInt64();
            else if (reader.Field == 2)
                cluster = reader.UInt64();
        }

        metadata = new LogMetadata(node, cluster);
        return !reader.IsMalformed;
    }

    /// <summary>Parses an entry. Its data is returned separately in <paramref name="data"/>, without a copy.</summary>
    public static bool TryReadEntry(ReadOnlySpan<byte> content, out LogEntry entry, out ReadOnlySpan<byte> data)
    {
        ulong type = 0;
        ulong term = 0;
        ulong index = 0;
        data = default;
        var reader = new ProtoReader(content);
        while (reader.MoveNext())
        {
            switch (reader.Field)
            {
                case 1:
                    type = reader.UInt64();
                    break;
                case 2:
                    term = reader.UInt64();
                    break;
                case 3:
                    index = reader.UInt64();
                    break;
                case 4:
                    data = reader.Span();
                    break;
            }
        }

        entry = new LogEntry((int)Math.Min(type, int.MaxValue), term, index, default);

        // Only normal entries are empty, because neither etcd nor kv-node enters joint consensus.
        bool isState = type > 0 && data.IsEmpty;
        return !reader.IsMalformed && index > 0 && !isState;
    }

    public static bool TryReadState(ReadOnlySpan<byte> content, out LogState state)
    {
        ulong term = 0;
        ulong vote = 0;
        ulong commit = 0;
        var reader = new ProtoReader(content);
        while (reader.MoveNext())
        {
            switch (reader.Field)
            {
                case 1:
                    term = reader.UInt64();
                    break;
                case 2:
                    vote = reader.UInt64();
                    break;
                case 3:
                    commit = reader.UInt64();
                    break;
                case 4:
                    state = default;
                    return false;
            }
        }

        state = new LogState(term, vote, commit);
        return !reader.IsMalformed && (term > 0 || vote == 0);
    }

    public static bool TryReadSnapshot(ReadOnlySpan<byte> content, out LogSnapshot snapshot)
    {
        ulong index = 0;
        ulong term = 0;
        LogConfState? members = null;
        bool isWhole = true;
        var reader = new ProtoReader(content);
        while (reader.MoveNext())
        {
            switch (reader.Field)
            {
                case 1:
                    index = reader.UInt64();
                    break;
                case 2:
                    term = reader.UInt64();
                    break;
                case 3:
                    isWhole = ConfStateCodec.TryDecode(reader.Span(), out members);
                    break;
            }
        }

        snapshot = new LogSnapshot(index, term, members);
        return isWhole && !reader.IsMalformed;
    }
}
