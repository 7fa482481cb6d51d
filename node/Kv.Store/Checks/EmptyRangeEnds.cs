using Etcdserverpb;
using Google.Protobuf;
using Kv.Wire;

namespace Kv.Store;

/// <summary>Keeps an empty <c>range_end</c> out of the log. Most clients omit that field for a single key, but some
/// write it with a length of 0. etcd removes it when it encodes an entry, whereas kv-node logs the client's bytes.
/// An etcd member that finds it in an entry can take it for a range without an end, and delete all later keys.
/// </summary>
public static class EmptyRangeEnds
{
    /// <summary>Whether a valid request has such a field.</summary>
    public static bool AreIn(RequestOpKind kind, ReadOnlySpan<byte> request) => kind switch
    {
        RequestOpKind.Range => HasEmpty(request, RangeRequest.RangeEndFieldNumber),
        RequestOpKind.DeleteRange => HasEmpty(request, DeleteRangeRequest.RangeEndFieldNumber),
        RequestOpKind.Txn => AreInTxn(new TxnRequestView(request)),
        _ => false,
    };

    /// <summary>Encodes a deletion or a transaction again, which omits all empty fields. Returns null if the
    /// generated parser refuses it.</summary>
    public static byte[]? Remove(RequestOpKind kind, ReadOnlySpan<byte> request)
    {
        // Each level of a transaction consists of two messages.
        const int MessageLevelsMax = 2 * (RequestChecks.TxnLevelsMax + 1);
        try
        {
            using var input =
                CodedInputStream.CreateWithLimits(new MemoryStream(request.ToArray()), int.MaxValue, MessageLevelsMax);
            MessageParser parser = kind == RequestOpKind.Txn ? TxnRequest.Parser : DeleteRangeRequest.Parser;
            return parser.ParseFrom(input).ToByteArray();
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    private static bool AreInTxn(TxnRequestView txn)
    {
        foreach (ReadOnlySpan<byte> compare in txn.Compares)
        {
            if (HasEmpty(compare, Compare.RangeEndFieldNumber))
                return true;
        }

        return AreInBranch(txn.Success) || AreInBranch(txn.Failure);
    }

    private static bool AreInBranch(MessageList operations)
    {
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            if (AreIn(operation.Kind, operation.Request))
                return true;
        }

        return false;
    }

    private static bool HasEmpty(ReadOnlySpan<byte> message, int field)
    {
        for (var reader = new ProtoReader(message); reader.MoveNext();)
        {
            if (reader.Field == field && reader.Span().IsEmpty)
                return true;
        }

        return false;
    }
}
