namespace Kv.Store;

/// <summary>Estimates from the key index what a request will need, so that its memory can be reserved before it runs.
/// The requests must have passed <see cref="RequestChecks"/>.</summary>
/// <param name="VisitedKeys">The keys that it looks at, including deleted ones.</param>
/// <param name="Rows">The rows in its response.</param>
/// <param name="ResponseBytes">The memory of its response, which refers to the rows.</param>
/// <param name="SortBytes">The memory of its largest sort.</param>
/// <param name="DeletedKeys">The keys that it deletes.</param>
/// <param name="DeletionBytes">The memory of their tombstones, until they are in the database file.</param>
public readonly record struct RequestCost(
    long VisitedKeys, long Rows, long ResponseBytes, long SortBytes = 0, long DeletedKeys = 0, long DeletionBytes = 0)
{
    /// <summary>About a millisecond of work. To learn only whether a request is long, measure this many keys.</summary>
    public const long QuickKeysMax = 5000;

    /// <summary>The <c>keysMax</c> for a complete estimate, which a memory reservation needs.</summary>
    public const long AllKeys = long.MaxValue;

    // The state and the rank of a key, in a list that grows by doubling.
    private const int SortedKeyBytes = 128;

    // A tombstone's row in the batch and in the list of rows, besides its key. The batch leaves up to an eighth of its
    // chunks unused.
    private const int TombstoneBytes = 50;
    private const int UnusedPart = 8;

    // The revision of a previous value, in a list that grows by doubling.
    private const int PreviousBytes = 48;

    /// <summary>Whether the request would hold up other work on its thread.</summary>
    public bool IsLong => VisitedKeys > QuickKeysMax;

    /// <summary>The memory needed to build the response.</summary>
    public long ReadBytes => ResponseBytes + SortBytes;

    /// <summary>Whether the response needs more than half of the store's limit. The other half is a margin for keys
    /// that are written between this estimate and the execution.</summary>
    public bool IsTooLargeFor(MvccStore store) => ResponseBytes > store.AnswerBytesMax / 2;

    /// <param name="keysMax">Measuring may stop once it has visited more keys.</param>
    public static RequestCost OfRange(MvccStore store, in RangeRequestView range, long keysMax)
    {
        bool isCollected = (range.IsSorted || range.HasFilter) && !range.CountOnly;
        long rowsMax = range.CountOnly ? 0 : range.Limit > 0 ? range.Limit : long.MaxValue;
        long keys = store.CountSlots(
            range.Range, isCollected ? keysMax : Math.Min(keysMax, Math.Max(rowsMax, QuickKeysMax)));
        long rows = Math.Min(keys, rowsMax);
        return new(keys, rows, RangeReply.BytesFor(rows), isCollected ? keys * SortedKeyBytes : 0);
    }

    /// <inheritdoc cref="OfRange"/>
    public static RequestCost OfDelete(MvccStore store, ReadOnlySpan<byte> request, long keysMax)
    {
        DeleteRangeRequestView.TryRead(request, out DeleteRangeRequestView delete);
        (long keys, long keyBytes) = store.MeasureKeys(delete.Range, keysMax);
        long rows = delete.WantsPrevious ? keys : 0;
        long bytes = (keys * TombstoneBytes) + (rows * PreviousBytes) + keyBytes + (keyBytes / UnusedPart);
        return new(keys, rows, rows > 0 ? RangeReply.BytesFor(rows) : 0, DeletedKeys: keys, DeletionBytes: bytes);
    }

    /// <summary>Takes the larger of each figure of the two branches, because either one may run.</summary>
    /// <inheritdoc cref="OfRange"/>
    public static RequestCost OfTxn(MvccStore store, ReadOnlySpan<byte> request, long keysMax)
    {
        var txn = new TxnRequestView(request);
        long compared = 0;
        foreach (ReadOnlySpan<byte> encoded in txn.Compares)
        {
            if (compared <= QuickKeysMax && CompareView.TryRead(encoded, out CompareView compare))
                compared += store.CountSlots(compare.Range, QuickKeysMax);
        }

        (RequestCost one, RequestCost other) = (Of(store, txn.Success, keysMax), Of(store, txn.Failure, keysMax));
        return new(
            compared + Math.Max(one.VisitedKeys, other.VisitedKeys),
            Math.Max(one.Rows, other.Rows),
            Math.Max(one.ResponseBytes, other.ResponseBytes),
            Math.Max(one.SortBytes, other.SortBytes),
            Math.Max(one.DeletedKeys, other.DeletedKeys),
            Math.Max(one.DeletionBytes, other.DeletionBytes));
    }

    /// <inheritdoc cref="OfRange"/>
    public static RequestCost OfOperation(
        MvccStore store, RequestOpKind kind, ReadOnlySpan<byte> request, long keysMax) => kind switch
        {
            RequestOpKind.Range when RangeRequestView.TryRead(request, out RangeRequestView range) =>
                OfRange(store, range, keysMax),
            RequestOpKind.Put when PutRequestView.TryRead(request, out PutRequestView put) && put.WantsPrevious =>
                new(VisitedKeys: 1, Rows: 1, RangeReply.BytesFor(1)),
            RequestOpKind.DeleteRange => OfDelete(store, request, keysMax),
            RequestOpKind.Txn => OfTxn(store, request, keysMax),
            _ => default,
        };

    private static RequestCost Of(MvccStore store, MessageList operations, long keysMax)
    {
        RequestCost sum = default;
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            RequestCost cost = OfOperation(store, operation.Kind, operation.Request, keysMax - sum.VisitedKeys);
            sum = new(
                sum.VisitedKeys + cost.VisitedKeys,
                sum.Rows + cost.Rows,
                sum.ResponseBytes + cost.ResponseBytes,
                Math.Max(sum.SortBytes, cost.SortBytes),
                sum.DeletedKeys + cost.DeletedKeys,
                sum.DeletionBytes + cost.DeletionBytes);
            if (sum.VisitedKeys > keysMax || (sum.IsLong && sum.IsTooLargeFor(store)))
                break;
        }

        return sum;
    }
}
