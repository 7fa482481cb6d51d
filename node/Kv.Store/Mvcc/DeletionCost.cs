namespace Kv.Store;

/// <summary>An estimate of the memory that a request's deletions take while they are applied.</summary>
public readonly record struct DeletionCost(long Keys, long Bytes)
{
    /// <summary>What the index keeps for each deleted key until a compaction.</summary>
    public const int HistoryBytes = 120;

    // The history, a row of the batch, a watch event and an element of the commit. Their lists grow by doubling.
    private const int OverheadBytes = 400;
    private const int KeyCopies = 3;

    public static DeletionCost DeleteRange(MvccStore store, ReadOnlySpan<byte> request)
    {
        DeleteRangeRequestView.TryRead(request, out DeleteRangeRequestView delete);
        (long keys, int keyBytes) = store.MeasureKeys(delete.Range);
        return new DeletionCost(keys, keys * (OverheadBytes + (KeyCopies * keyBytes)));
    }

    /// <summary>Returns the cost of the more expensive branch, because either one may run.</summary>
    public static DeletionCost Txn(MvccStore store, ReadOnlySpan<byte> request)
    {
        var txn = new TxnRequestView(request);
        DeletionCost success = Operations(store, txn.Success);
        DeletionCost failure = Operations(store, txn.Failure);
        return success.Bytes > failure.Bytes ? success : failure;
    }

    private static DeletionCost Operations(MvccStore store, MessageList operations)
    {
        DeletionCost sum = default;
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            DeletionCost cost = operation.Kind switch
            {
                RequestOpKind.DeleteRange => DeleteRange(store, operation.Request),
                RequestOpKind.Txn => Txn(store, operation.Request),
                _ => default,
            };
            sum = new DeletionCost(sum.Keys + cost.Keys, sum.Bytes + cost.Bytes);
        }

        return sum;
    }
}
