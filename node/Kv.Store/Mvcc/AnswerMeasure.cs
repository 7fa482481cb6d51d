namespace Kv.Store;

/// <summary>Measures the rows in the response to a write, before it is proposed. The index does not know the size of
/// values, so this looks up every row.</summary>
public static class AnswerMeasure
{
    public static long OfDelete(MvccStore store, ReadOnlySpan<byte> request)
    {
        DeleteRangeRequestView.TryRead(request, out DeleteRangeRequestView delete);
        return delete.WantsPrevious ? Of(store, new RangeRequestView { Key = delete.Key, RangeEnd = delete.RangeEnd }) : 0;
    }

    /// <summary>Returns the size for the larger branch. It stops above <see cref="AnswerSize.BytesMax"/>.</summary>
    public static long OfTxn(MvccStore store, ReadOnlySpan<byte> request)
    {
        var txn = new TxnRequestView(request);
        return Math.Max(Of(store, txn.Success), Of(store, txn.Failure));
    }

    private static long Of(MvccStore store, MessageList operations)
    {
        long bytes = 0;
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            bytes += operation.Kind switch
            {
                RequestOpKind.Range when RangeRequestView.TryRead(operation.Request, out RangeRequestView range) =>
                    Of(store, range),
                RequestOpKind.DeleteRange => OfDelete(store, operation.Request),
                RequestOpKind.Txn => OfTxn(store, operation.Request),
                _ => 0,
            };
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
