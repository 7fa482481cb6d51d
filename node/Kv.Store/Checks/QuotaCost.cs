namespace Kv.Store;

/// <summary>etcd's estimate of how much a request adds to the database. Only requests with a nonzero cost are checked
/// against the quota or rejected during a NOSPACE alarm.</summary>
public static class QuotaCost
{
    public const long LeaseGrant = 64;

    private const long PutOverhead = 256;
    private const int LeaseGrantField = 8;

    public static long Of(in LoggedRequest request) => request.Field switch
    {
        LoggedRequest.PutField => Put(request.Body),
        LoggedRequest.TxnField => Txn(request.Body),
        LeaseGrantField => LeaseGrant,
        _ => 0,
    };

    public static long Put(ReadOnlySpan<byte> request)
    {
        PutRequestView.TryRead(request, out PutRequestView put);
        return PutOverhead + put.Key.Length + put.Value.Length;
    }

    /// <summary>Returns the cost of the more expensive branch, because either one may run.</summary>
    public static long Txn(ReadOnlySpan<byte> request)
    {
        var txn = new TxnRequestView(request);
        return Math.Max(Operations(txn.Success), Operations(txn.Failure));
    }

    /// <summary>Whether a request of this cost fits into the quota. A quota of 0 or less is unlimited.</summary>
    public static bool Fits(long cost, long fileBytes, long quotaBytes) =>
        cost == 0 || quotaBytes <= 0 || fileBytes + cost < quotaBytes;

    private static long Operations(MessageList operations)
    {
        long cost = 0;
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            cost += operation.Kind switch
            {
                RequestOpKind.Put => Put(operation.Request),
                RequestOpKind.Txn => Txn(operation.Request),
                _ => 0,
            };
        }

        return cost;
    }
}
