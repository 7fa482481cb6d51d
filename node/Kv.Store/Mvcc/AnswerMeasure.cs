namespace Kv.Store;

/// <summary>Measures the rows in the response to a write, before it is proposed. The index does not know the size of
/// values, so this looks up every row.</summary>
public static class AnswerMeasure
{
    /// <summary>For a transaction, returns the size for the larger branch. It may stop above
    /// <see cref="AnswerSize.BytesMax"/>.</summary>
    public static long Of(MvccStore store, RequestOpKind kind, ReadOnlySpan<byte> request) => kind switch
    {
        RequestOpKind.Range when RangeRequestView.TryRead(request, out RangeRequestView range) => Of(store, range),
        RequestOpKind.Put when PutRequestView.TryRead(request, out PutRequestView put) && put.WantsPrevious =>
            Of(store, new RangeRequestView { Key = put.Key }),
        RequestOpKind.DeleteRange when DeleteRangeRequestView.TryRead(request, out var keys) && keys.WantsPrevious =>
            Of(store, new RangeRequestView { Key = keys.Key, RangeEnd = keys.RangeEnd }),
        RequestOpKind.Txn =>
            Math.Max(Of(store, new TxnRequestView(request).Success), Of(store, new TxnRequestView(request).Failure)),
        _ => 0,
    };

    private static long Of(MvccStore store, MessageList operations)
    {
        long bytes = 0;
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            bytes += Of(store, operation.Kind, operation.Request);
            if (bytes > AnswerSize.BytesMax)
                break;
        }

        return bytes;
    }

    private static long Of(MvccStore store, RangeRequestView range)
    {
        using RangeReply reply = store.Range(range, header: default);
        return reply.EncodedBytes;
    }
}
