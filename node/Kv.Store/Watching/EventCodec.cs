using Kv.Wire;

namespace Kv.Store.Watching;

/// <summary>Encodes an event once for all watchers, as a complete field of WatchResponse:
/// <code>
/// | 5a | length | 08 01 (deletion) | 12 | length | KeyValue | 1a | length | previous KeyValue |
/// </code></summary>
internal static class EventCodec
{
    private const int EventsField = 11;
    private const int TypeField = 1;
    private const int KeyValueField = 2;
    private const int PreviousField = 3;

    /// <summary>Encodes an event with prev_kv. That is omitted if the change created the key or the previous revision
    /// is compacted.</summary>
    public static byte[] EncodeWithPrevious(in Change change, IHistory history)
    {
        KeyValueView.TryRead(change.KeyValue.Span, out KeyValueView keyValue);
        bool isCreation = !change.IsDelete && keyValue.Created == change.Revision.Main;
        return !isCreation
            && history.TryGetAt(change.Key.Span, change.Revision.Main - 1, out ReadOnlyMemory<byte> previous)
                ? Encode(change, previous.Span)
                : Encode(change, []);
    }

    public static byte[] Encode(in Change change, ReadOnlySpan<byte> previous)
    {
        int type = change.IsDelete ? 1 : 0;
        int length = ProtoWriter.SizeOfNumber(type) + ProtoWriter.SizeOfMessage(change.KeyValue.Length)
            + ProtoWriter.SizeOfBytes(previous.Length);
        byte[] encoded = GC.AllocateUninitializedArray<byte>(ProtoWriter.SizeOfMessage(length));
        var writer = new ProtoWriter(encoded);
        writer.Begin(EventsField, length);
        writer.Number(TypeField, type);
        writer.ExplicitBytes(KeyValueField, change.KeyValue.Span);
        writer.Bytes(PreviousField, previous);
        Invariant.Require(writer.Written == encoded.Length);
        return encoded;
    }
}
