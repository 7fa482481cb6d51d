using Kv.Store.Leases;

namespace Kv.Store;

/// <summary>Looks at the puts of a request before it is proposed. Thread-safe.</summary>
public static class PutChecks
{
    // A Kubernetes API server claims each compaction by putting a revision number to the marker key, compact_rev_key.
    // This is the largest quota cost of such a transaction.
    private const long MarkerCostMax = 320;

    // Each claim leaves an older revision of the marker key, which takes memory until a compaction. A member whose
    // memory is full still accepts claims, so this limit keeps them from using up the rest of its memory.
    private const int MarkerRevisionsMax = 50_000;

    public delegate bool PutTest(in PutRequestView put);

    private static ReadOnlySpan<byte> MarkerKey => "compact_rev_key"u8;

    /// <summary>Whether this is the transaction with which a Kubernetes API server claims the next compaction. If it
    /// fails, the API server does not compact, so a member whose memory is full must still accept it.</summary>
    public static bool ClaimsCompaction(MvccStore store, ReadOnlySpan<byte> txn) =>
        QuotaCost.Txn(txn) <= MarkerCostMax
        && All(txn, static (in put) => put.Lease == 0 && put.Key.SequenceEqual(MarkerKey))
        && store.CountPast(MarkerKey) < MarkerRevisionsMax;

    public static bool PutFitsLease(LeaseStore leases, ReadOnlySpan<byte> request)
    {
        PutRequestView.TryRead(request, out PutRequestView put);
        return leases.HasRoomFor(put.Lease, put.Key);
    }

    public static bool TxnFitsLeases(LeaseStore leases, ReadOnlySpan<byte> txn) =>
        All(txn, (in put) => leases.HasRoomFor(put.Lease, put.Key));

    /// <summary>Tests the puts of all branches of a transaction.</summary>
    public static bool All(ReadOnlySpan<byte> request, PutTest test)
    {
        var txn = new TxnRequestView(request);
        return All(txn.Success, test) && All(txn.Failure, test);
    }

    private static bool All(MessageList operations, PutTest test)
    {
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            bool passes = operation.Kind switch
            {
                RequestOpKind.Put => PutRequestView.TryRead(operation.Request, out PutRequestView put) && test(put),
                RequestOpKind.Txn => All(operation.Request, test),
                _ => true,
            };
            if (!passes)
                return false;
        }

        return true;
    }
}
