namespace Kv.Store;

/// <summary>Tells whether a read visits so many keys that it would hold up other work on its thread.</summary>
public static class ReadCost
{
    // About a millisecond of work.
    private const long QuickKeysMax = 5000;

    public static bool IsLong(MvccStore store, KeyRange range) =>
        !range.IsSingle && store.CountSlots(range, QuickKeysMax) > QuickKeysMax;

    /// <summary>Counts both branches of an encoded transaction that passed <see cref="RequestChecks"/>.</summary>
    public static bool IsLongTxn(MvccStore store, ReadOnlySpan<byte> txn)
    {
        long left = QuickKeysMax;
        Spend(store, txn, ref left);
        return left < 0;
    }

    private static void Spend(MvccStore store, ReadOnlySpan<byte> message, ref long left)
    {
        var txn = new TxnRequestView(message);
        foreach (ReadOnlySpan<byte> encoded in txn.Compares)
        {
            if (left >= 0 && CompareView.TryRead(encoded, out CompareView compare))
                left -= store.CountSlots(compare.Range, left);
        }

        Spend(store, txn.Branch(true), ref left);
        Spend(store, txn.Branch(false), ref left);
    }

    private static void Spend(MvccStore store, MessageList operations, ref long left)
    {
        foreach (ReadOnlySpan<byte> encoded in operations)
        {
            if (left < 0 || !RequestOpView.TryRead(encoded, out RequestOpView operation))
                return;
            if (operation.Kind == RequestOpKind.Txn)
                Spend(store, operation.Request, ref left);
            else if (operation.Kind == RequestOpKind.Range && RangeRequestView.TryRead(operation.Request, out var read))
                left -= store.CountSlots(read.Range, left);
        }
    }
}
