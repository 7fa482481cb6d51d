namespace Kv.Store;

/// <summary>Stateless validation of encoded requests, in the same order as etcd. It runs before a request is proposed,
/// so invalid requests never reach the log.</summary>
public static class RequestChecks
{
    /// <summary>How deeply transactions may be nested. Every step that handles a transaction is recursive, so the stack
    /// needs a limit that no flag can raise. Each level uses an operation, and etcd allows 128 by default.</summary>
    public const int TxnLevelsMax = 200;

    public static KvError Put(ReadOnlySpan<byte> request)
    {
        if (!PutRequestView.TryRead(request, out PutRequestView put))
            return KvError.Malformed;
        if (put.Key.IsEmpty)
            return KvError.EmptyKey;
        if (put.KeepsValue && !put.Value.IsEmpty)
            return KvError.ValueProvided;
        return put.KeepsLease && put.Lease != 0 ? KvError.LeaseProvided : KvError.None;
    }

    public static KvError Range(ReadOnlySpan<byte> request)
    {
        if (!RangeRequestView.TryRead(request, out RangeRequestView range))
            return KvError.Malformed;
        if (range.Key.IsEmpty)
            return KvError.EmptyKey;
        bool isSortable = range.Order is >= SortOrder.None and <= SortOrder.Descend &&
            range.Target is >= SortTarget.Key and <= SortTarget.Value;
        return isSortable ? KvError.None : KvError.InvalidSortOption;
    }

    /// <summary>Runs the checks of <see cref="Range"/>, and rejects options that RangeStream does not support.
    /// </summary>
    public static KvError RangeStream(ReadOnlySpan<byte> request)
    {
        KvError error = Range(request);
        if (error != KvError.None)
            return error;

        RangeRequestView.TryRead(request, out RangeRequestView range);
        if (range.Order != SortOrder.None && range.IsSorted)
            return KvError.RangeStreamSortOrder;
        return range.HasFilter ? KvError.RangeStreamFilters : KvError.None;
    }

    public static KvError DeleteRange(ReadOnlySpan<byte> request)
    {
        if (!DeleteRangeRequestView.TryRead(request, out DeleteRangeRequestView range))
            return KvError.Malformed;
        return range.Key.IsEmpty ? KvError.EmptyKey : KvError.None;
    }

    /// <summary>Checks a transaction recursively. A nested transaction may use only the part of the operation limit
    /// that its parents leave.</summary>
    public static KvError Txn(ReadOnlyMemory<byte> request, int operationsMax)
    {
        KvError error = TxnLevel(request.Span, operationsMax, level: 1);
        return error == KvError.None ? DuplicateKeys.Check(request) : error;
    }

    /// <summary>Whether a transaction only reads and can bypass the log. As in etcd, a nested transaction counts as a
    /// write.</summary>
    public static bool IsReadOnly(ReadOnlySpan<byte> txn) =>
        AreRanges(new TxnRequestView(txn).Success) && AreRanges(new TxnRequestView(txn).Failure);

    /// <summary>Whether all ranges of a read-only transaction are serializable, so that it needs no ReadIndex.
    /// </summary>
    public static bool IsSerializable(ReadOnlySpan<byte> txn) =>
        AreSerializable(new TxnRequestView(txn).Success) && AreSerializable(new TxnRequestView(txn).Failure);

    private static KvError TxnLevel(ReadOnlySpan<byte> request, int operationsMax, int level)
    {
        var txn = new TxnRequestView(request);
        if (!txn.TryCount(out int compares, out int success, out int failure))
            return KvError.Malformed;

        int operations = Math.Max(compares, Math.Max(success, failure));
        if (operations > operationsMax || level > TxnLevelsMax)
            return KvError.TooManyOps;

        foreach (ReadOnlySpan<byte> message in txn.Compares)
        {
            if (!CompareView.TryRead(message, out CompareView compare))
                return KvError.Malformed;
            if (compare.Key.IsEmpty)
                return KvError.EmptyKey;
        }

        KvError error = Operations(txn.Success, operationsMax - operations, level);
        return error == KvError.None ? Operations(txn.Failure, operationsMax - operations, level) : error;
    }

    private static KvError Operations(MessageList operations, int operationsMax, int level)
    {
        foreach (ReadOnlySpan<byte> message in operations)
        {
            // The request goes into the log as it is. An etcd member would also parse the parts that we skip.
            if (!RequestOpView.TryRead(message, out RequestOpView operation) || operation.IsAmbiguous)
                return KvError.Malformed;

            KvError error = operation.Kind switch
            {
                RequestOpKind.Range => Range(operation.Request),
                RequestOpKind.Put => Put(operation.Request),
                RequestOpKind.DeleteRange => DeleteRange(operation.Request),
                RequestOpKind.Txn => TxnLevel(operation.Request, operationsMax, level + 1),
                _ => KvError.KeyNotFound,
            };
            if (error != KvError.None)
                return error;
        }

        return KvError.None;
    }

    private static bool AreRanges(MessageList operations)
    {
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            if (operation.Kind != RequestOpKind.Range)
                return false;
        }

        return true;
    }

    private static bool AreSerializable(MessageList operations)
    {
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            RangeRequestView.TryRead(operation.Request, out RangeRequestView range);
            if (!range.IsSerializable)
                return false;
        }

        return true;
    }
}
