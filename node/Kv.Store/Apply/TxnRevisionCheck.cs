namespace Kv.Store;

/// <summary>Finds a transaction that would be refused because it reads at a compacted or future revision, so that the
/// transaction can be kept out of the log.
/// <para>That matters beside etcd 3.5 and 3.6. Unless a client waits at the member, they remove the reads from the top
/// level of a transaction before they apply it. They would therefore apply the writes that kv-node refuses.</para>
/// <para>The check predicts the result of <see cref="TxnEvaluator"/>, which still judges each entry when it is applied.
/// The prediction is wrong if a compaction, or a write that changes the branch, reaches the log in between.</para>
/// </summary>
public sealed class TxnRevisionCheck(StoreParts store)
{
    /// <summary>Whether a read at the top level names a revision. Nested reads need no check before the log, because
    /// every version of etcd checks them when it applies the transaction.</summary>
    public static bool IsNeeded(ReadOnlySpan<byte> txn)
    {
        var view = new TxnRequestView(txn);
        return NamesRevision(view.Success) || NamesRevision(view.Failure);
    }

    /// <summary>Whether any branch reads at an unreadable revision. If none does, <see cref="Check"/> would find
    /// nothing. Unlike that method, this one reads no keys, so it is quick enough for any thread.</summary>
    public bool MayFail(ReadOnlySpan<byte> txn) =>
        HasUnreadableRevision(txn, store.Kv.CompactRevision, store.Kv.CurrentRevision);

    /// <summary>Returns the error of a read at an unreadable revision, if applying the transaction now would end with
    /// that error. The store must have every write that was acknowledged before the request arrived. Thread-safe.
    /// </summary>
    public KvError Check(ReadOnlySpan<byte> txn)
    {
        // The compaction is read first. A revision that it has removed is then also gone when the branches are chosen.
        long compacted = store.Kv.CompactRevision;
        if (TakenBranches.Find(store.Kv, txn) is not { } branches)
            return KvError.AnswerTooLarge;
        KvError error = FindFirstError(txn, branches, compacted);

        // All members agree on the error of a put, so such a transaction can get its answer from the log.
        return error is KvError.Compacted or KvError.FutureRevision ? error : KvError.None;
    }

    private static bool NamesRevision(MessageList operations)
    {
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            if (operation.Kind == RequestOpKind.Range && RevisionOf(operation.Request) != 0)
                return true;
        }

        return false;
    }

    // Looks into all branches. That is cheap, and usually shows that the comparisons need not be evaluated.
    private static bool HasUnreadableRevision(ReadOnlySpan<byte> txn, long compacted, long current)
    {
        var view = new TxnRequestView(txn);
        return HasUnreadableRevision(view.Success, compacted, current)
            || HasUnreadableRevision(view.Failure, compacted, current);
    }

    private static bool HasUnreadableRevision(MessageList operations, long compacted, long current)
    {
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            bool isUnreadable = operation.Kind switch
            {
                RequestOpKind.Range => CheckRead(operation.Request, compacted, current) != KvError.None,
                RequestOpKind.Txn => HasUnreadableRevision(operation.Request, compacted, current),
                _ => false,
            };
            if (isUnreadable)
                return true;
        }

        return false;
    }

    private static long RevisionOf(ReadOnlySpan<byte> range)
    {
        RangeRequestView.TryRead(range, out RangeRequestView view);
        return view.Revision;
    }

    private static KvError CheckRead(ReadOnlySpan<byte> range, long compacted, long current)
    {
        long revision = RevisionOf(range);
        if (revision > current)
            return KvError.FutureRevision;
        return revision != 0 && revision < compacted ? KvError.Compacted : KvError.None;
    }

    // Only the branches that are taken count, and the first operation that fails decides the error.
    private KvError FindFirstError(ReadOnlySpan<byte> txn, TakenBranches branches, long compacted)
    {
        foreach (ReadOnlySpan<byte> message in new TxnRequestView(txn).Branch(succeeded: branches.Next()))
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            KvError error = operation.Kind switch
            {
                RequestOpKind.Put => CheckPut(operation.Request, branches.Revision),
                RequestOpKind.Range => CheckRead(operation.Request, compacted, branches.Revision),
                RequestOpKind.Txn => FindFirstError(operation.Request, branches, compacted),
                _ => KvError.None,
            };
            if (error != KvError.None)
                return error;
        }

        return KvError.None;
    }

    private KvError CheckPut(ReadOnlySpan<byte> request, long revision)
    {
        PutRequestView.TryRead(request, out PutRequestView put);
        if (put.Lease != 0 && !store.Leases.Exists(put.Lease))
            return KvError.LeaseNotFound;
        bool needsKey = put.KeepsValue || put.KeepsLease;
        return needsKey && !store.Kv.TryGetAt(put.Key, revision, out _) ? KvError.KeyNotFound : KvError.None;
    }
}
