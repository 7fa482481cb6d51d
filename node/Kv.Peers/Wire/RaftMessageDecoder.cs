using System.Buffers;
using Kv.Raft;
using Kv.Wire;

namespace Kv.Peers.Wire;

/// <summary>Decodes raftpb.Message in any <see cref="MessageStyle"/>; see <see cref="RaftFields"/> for the layout. A
/// message with a payload (entries, context or snapshot data) is copied out of the pipe once and then sliced. Most
/// messages have no payload and allocate only the message object.</summary>
internal static class RaftMessageDecoder
{
    /// <summary>Returns null if the message is malformed.</summary>
    public static Message? TryDecode(in ReadOnlySequence<byte> message)
    {
        if (message.IsSingleSegment && !PointsIntoBytes(message.FirstSpan))
            return TryDecode(message.FirstSpan, default);
        return TryDecode(message.ToArray());
    }

    /// <summary>Returns null if the message is malformed.</summary>
    /// <param name="owned">The message's payload references this array, so it must not be modified afterwards.</param>
    public static Message? TryDecode(byte[] owned) => TryDecode(owned, owned);

    public static bool TryDecodeEntry(ReadOnlySpan<byte> bytes, ReadOnlyMemory<byte> owned, out Entry entry)
    {
        ulong type = 0;
        ulong term = 0;
        ulong index = 0;
        ReadOnlyMemory<byte> data = default;
        var reader = new ProtoReader(bytes);
        while (reader.MoveNext())
        {
            switch (reader.Field)
            {
                case RaftFields.EntryType:
                    type = reader.UInt64();
                    break;
                case RaftFields.EntryTerm:
                    term = reader.UInt64();
                    break;
                case RaftFields.EntryIndex:
                    index = reader.UInt64();
                    break;
                case RaftFields.EntryData:
                    data = reader.Slice(owned);
                    break;
            }
        }

        // Reject unknown entry types, so that an entry that cannot be applied never reaches the log.
        bool isKnown = type <= (ulong)EntryType.ConfChangeV2;
        entry = isKnown ? new Entry(new EntryId(term, index), (EntryType)type, data) : default;
        return isKnown && !reader.IsMalformed;
    }

    private static Message? TryDecode(ReadOnlySpan<byte> bytes, ReadOnlyMemory<byte> owned)
    {
        var numbers = default(Scalars);
        Entry[] entries = [];
        Snapshot? snapshot = null;
        ReadOnlyMemory<byte> context = default;
        var reader = new ProtoReader(bytes);
        while (reader.MoveNext())
        {
            switch (reader.Field)
            {
                case RaftFields.Entries:
                    if (!TryDecodeRun(ref reader, owned, ref entries))
                        return null;
                    break;
                case RaftFields.Snapshot:
                    ReadOnlyMemory<byte> part = owned.IsEmpty ? default : reader.Slice(owned);
                    ReadOnlySpan<byte> inner = owned.IsEmpty ? reader.Span() : part.Span;
                    if (reader.IsMalformed || !SnapshotCodec.TryDecode(inner, part, out snapshot))
                        return null;
                    break;
                case RaftFields.Context:
                    context = reader.Slice(owned);
                    break;
                case <= RaftFields.Vote:
                    numbers[reader.Field] = reader.UInt64();
                    break;
            }
        }

        return reader.IsMalformed ? null : new Message
        {
            Type = (MessageType)unchecked((int)numbers[RaftFields.Type]),
            To = new NodeId(numbers[RaftFields.To]),
            From = new NodeId(numbers[RaftFields.From]),
            Term = numbers[RaftFields.Term],
            LogTerm = numbers[RaftFields.LogTerm],
            Index = numbers[RaftFields.Index],
            Entries = entries,
            Commit = numbers[RaftFields.Commit],
            Snapshot = snapshot,
            Reject = numbers[RaftFields.Reject] != 0,
            RejectHint = numbers[RaftFields.RejectHint],
            Context = context,
        };
    }

    // Entries are consecutive, so count them first and allocate the array once.
    private static bool TryDecodeRun(ref ProtoReader reader, ReadOnlyMemory<byte> owned, ref Entry[] entries)
    {
        int before = entries.Length;
        int count = reader.CountRun();
        if (before + count > WireLimits.EntriesMax)
            return false;
        Array.Resize(ref entries, before + count);
        for (int at = before; at < entries.Length; at++)
        {
            if (at > before)
                reader.MoveNext();
            ReadOnlyMemory<byte> part = reader.Slice(owned);
            if (reader.IsMalformed || !TryDecodeEntry(part.Span, part, out entries[at]))
                return false;
        }

        return true;
    }

    /// <summary>Whether the decoded message would reference the input buffer.</summary>
    private static bool PointsIntoBytes(ReadOnlySpan<byte> bytes)
    {
        var reader = new ProtoReader(bytes);
        while (reader.MoveNext())
        {
            if (reader.Field is RaftFields.Entries or RaftFields.Context)
                return true;
            if (reader.Field == RaftFields.Snapshot && !reader.Span().SequenceEqual(SnapshotCodec.Empty))
                return true;
        }

        return false;
    }

    [System.Runtime.CompilerServices.InlineArray(RaftFields.Vote + 1)]
    private struct Scalars
    {
        private ulong _first;
    }
}
