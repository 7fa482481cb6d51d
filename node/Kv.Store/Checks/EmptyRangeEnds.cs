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

    /// <summary>Encodes a deletion or a transaction again, which omits all empty fields. Returns null if it is nested
    /// too deeply for the generated parser.</summary>
    public static byte[]? Remove(RequestOpKind kind, ReadOnlySpan<byte> request)
    {
        try
        {
            return kind == RequestOpKind.Txn
                ? TxnRequest.Parser.ParseUntrusted(request).ToByteArray()
                : DeleteRangeRequest.Parser.ParseUntrusted(request).ToByteArray();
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
