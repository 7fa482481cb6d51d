namespace Kv.Store;

/// <summary>Detects a put that keeps the value or the lease of a key which the same transaction has deleted with an
/// open-ended range. etcd's checks miss that. Its members then crash when they apply the entry, and again at each
/// start, so such a request must not reach the log.</summary>
internal static class PutsOfDeletedKeys
{
    public static KvError Check(ReadOnlySpan<byte> txn)
    {
        byte[]? deletedFrom = null;
        return HasOne(txn, ref deletedFrom) ? KvError.DuplicateKey : KvError.None;
    }

    /// <param name="deletedFrom">The lowest key from which earlier operations may have deleted all keys.</param>
    private static bool HasOne(ReadOnlySpan<byte> txn, ref byte[]? deletedFrom)
    {
        var view = new TxnRequestView(txn);
        byte[]? afterFailure = deletedFrom;
        if (HasOne(view.Success, ref deletedFrom) || HasOne(view.Failure, ref afterFailure))
            return true;
        if (afterFailure is not null && !IsDeleted(afterFailure, deletedFrom))
            deletedFrom = afterFailure;
        return false;
    }

    private static bool HasOne(MessageList operations, ref byte[]? deletedFrom)
    {
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            switch (operation.Kind)
            {
                case RequestOpKind.DeleteRange:
                    DeleteRangeRequestView.TryRead(operation.Request, out DeleteRangeRequestView deletion);
                    if (deletion.Range.IsOpenEnded && !IsDeleted(deletion.Key, deletedFrom))
                        deletedFrom = deletion.Key.ToArray();
                    break;
                case RequestOpKind.Put when deletedFrom is not null:
                    PutRequestView.TryRead(operation.Request, out PutRequestView put);
                    if ((put.KeepsValue || put.KeepsLease) && IsDeleted(put.Key, deletedFrom))
                        return true;
                    break;
                case RequestOpKind.Txn when HasOne(operation.Request, ref deletedFrom):
                    return true;
            }
        }

        return false;
    }

    private static bool IsDeleted(ReadOnlySpan<byte> key, byte[]? deletedFrom) =>
        deletedFrom is not null && key.SequenceCompareTo(deletedFrom) >= 0;
}
