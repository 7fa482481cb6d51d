namespace Kv.Store;

/// <summary>An estimate of the memory that a request's deletions take until they are in the database file.
/// Measuring visits every key, so it may stop once the cost exceeds <c>bytesMax</c>.</summary>
public readonly record struct DeletionCost(long Keys, long Bytes)
{
    // A tombstone's row in the batch, besides its key. The batch leaves up to an eighth of its chunks unused.
    private const int RowBytes = 40;
    private const int UnusedPart = 8;

    // The places of a previous value, in lists that grow by doubling. The response has its own limit.
    private const int PreviousBytes = 64;

    public static DeletionCost DeleteRange(MvccStore store, ReadOnlySpan<byte> request, long bytesMax = long.MaxValue)
    {
        DeleteRangeRequestView.TryRead(request, out DeleteRangeRequestView delete);
        (long keys, long keyBytes) = store.MeasureKeys(delete.Range, bytesMax / RowBytes);
        int overhead = RowBytes + (delete.WantsPrevious ? PreviousBytes : 0);
        return new DeletionCost(keys, (keys * overhead) + keyBytes + (keyBytes / UnusedPart));
    }

    /// <summary>Returns the cost of the more expensive branch, because either one may run.</summary>
    public static DeletionCost Txn(MvccStore store, ReadOnlySpan<byte> request, long bytesMax = long.MaxValue)
    {
        var txn = new TxnRequestView(request);
        DeletionCost success = Operations(store, txn.Success, bytesMax);
        DeletionCost failure = Operations(store, txn.Failure, bytesMax);
        return success.Bytes > failure.Bytes ? success : failure;
    }

    private static DeletionCost Operations(MvccStore store, MessageList operations, long bytesMax)
    {
        DeletionCost sum = default;
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            DeletionCost cost = operation.Kind switch
            {
                RequestOpKind.DeleteRange => DeleteRange(store, operation.Request, bytesMax - sum.Bytes),
                RequestOpKind.Txn => Txn(store, operation.Request, bytesMax - sum.Bytes),
                _ => default,
            };
            sum = new DeletionCost(sum.Keys + cost.Keys, sum.Bytes + cost.Bytes);
            if (sum.Bytes > bytesMax)
                break;
        }

        return sum;
    }
}
