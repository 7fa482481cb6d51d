using System.Diagnostics.CodeAnalysis;
using Kv.Wire;

namespace Kv.Raft;

/// <summary>Encodes and decodes membership change entries: raftpb.ConfChange and raftpb.ConfChangeV2. The codec is
/// handwritten because a leader must parse these entries to validate them, and this project does not depend on
/// Google.Protobuf.
/// <code>
/// ConfChange    1 id varint | 2 type varint | 3 node_id varint | 4 context bytes
/// ConfChangeV2  1 transition varint | 2 changes { 1 type varint | 2 node_id varint }* | 3 context bytes
/// </code></summary>
public static class ConfChangeCodec
{
    public static byte[] Encode(ConfChange change)
    {
        var writer = new ProtoWriter(new byte[(4 * ProtoWriter.FieldBytesMax) + change.Context.Length]);
        writer.ExplicitNumber(1, change.Id);
        writer.ExplicitNumber(2, (ulong)change.Type);
        writer.ExplicitNumber(3, change.Node.Value);
        writer.Bytes(4, change.Context.Span);
        return writer.WrittenSpan.ToArray();
    }

    public static byte[] Encode(ConfChangeV2 change)
    {
        int fields = 2 + (3 * change.Changes.Count);
        var writer = new ProtoWriter(new byte[(fields * ProtoWriter.FieldBytesMax) + change.Context.Length]);
        if (change.Transition != ConfChangeTransition.Auto)
            writer.ExplicitNumber(1, (ulong)change.Transition);
        foreach (ConfChangeSingle single in change.Changes)
        {
            var inner = new ProtoWriter(new byte[2 * ProtoWriter.FieldBytesMax]);
            inner.ExplicitNumber(1, (ulong)single.Type);
            inner.ExplicitNumber(2, single.Node.Value);
            writer.Bytes(2, inner.WrittenSpan);
        }

        writer.Bytes(3, change.Context.Span);
        return writer.WrittenSpan.ToArray();
    }

    /// <summary>Decodes either kind of change from <paramref name="entry"/> into the V2 form. Returns false if the
    /// entry is not a valid change.</summary>
    public static bool TryDecode(in Entry entry, [NotNullWhen(true)] out ConfChangeV2? change)
    {
        change = null;
        if (entry.Type == EntryType.ConfChangeV2)
            return TryDecodeV2(entry.Data, out change);
        if (entry.Type != EntryType.ConfChange || !TryDecode(entry.Data, out ConfChange? single))
            return false;

        change = single.ToV2();
        return true;
    }

    public static bool TryDecode(ReadOnlyMemory<byte> data, [NotNullWhen(true)] out ConfChange? change)
    {
        change = null;
        ulong id = 0;
        ulong type = 0;
        ulong node = 0;
        ReadOnlyMemory<byte> context = default;
        var reader = new ProtoReader(data.Span);
        while (reader.MoveNext())
        {
            switch (reader.Field)
            {
                case 1:
                    id = reader.UInt64();
                    break;
                case 2:
                    type = reader.UInt64();
                    break;
                case 3:
                    node = reader.UInt64();
                    break;
                case 4:
                    context = reader.Slice(data);
                    break;
            }
        }

        if (reader.IsMalformed || type > (ulong)ConfChangeType.AddLearnerNode)
            return false;

        change = new ConfChange(id, (ConfChangeType)type, new NodeId(node), context);
        return true;
    }

    private static bool TryDecodeV2(ReadOnlyMemory<byte> data, [NotNullWhen(true)] out ConfChangeV2? change)
    {
        change = null;
        ulong transition = 0;
        var changes = new List<ConfChangeSingle>();
        ReadOnlyMemory<byte> context = default;
        var reader = new ProtoReader(data.Span);
        while (reader.MoveNext())
        {
            if (reader.Field == 1)
                transition = reader.UInt64();
            else if (reader.Field == 2 && TryDecodeSingle(reader.Slice(data), out ConfChangeSingle single))
                changes.Add(single);
            else if (reader.Field == 2)
                return false;
            else if (reader.Field == 3)
                context = reader.Slice(data);
        }

        if (reader.IsMalformed || transition > (ulong)ConfChangeTransition.JointExplicit)
            return false;

        change = new ConfChangeV2((ConfChangeTransition)transition, changes, context);
        return true;
    }

    private static bool TryDecodeSingle(ReadOnlyMemory<byte> data, out ConfChangeSingle change)
    {
        ulong type = 0;
        ulong node = 0;
        var reader = new ProtoReader(data.Span);
        while (reader.MoveNext())
        {
            if (reader.Field == 1)
                type = reader.UInt64();
            else if (reader.Field == 2)
                node = reader.UInt64();
        }

        change = new ConfChangeSingle((ConfChangeType)type, new NodeId(node));
        return !reader.IsMalformed && type <= (ulong)ConfChangeType.AddLearnerNode;
    }
}
