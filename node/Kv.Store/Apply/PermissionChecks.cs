using Kv.Wire;

namespace Kv.Store;

/// <summary>Checks the permissions of a logged request's user. Both branches of a transaction are checked, because the
/// data decides which one runs.</summary>
public static class PermissionChecks
{
    private const int LeaseRevokeField = 9;

    public static KvError Check(StoreParts parts, in LoggedRequest request)
    {
        var caller = new Caller(parts.Auth.NameOf(request.UserName), request.AuthRevision);
        return Check(parts, caller with { Purpose = CheckPurpose.Entry }, request.Field, request.Body);
    }

    /// <summary>Checks a write before it is proposed.</summary>
    /// <param name="field">The request's field in a log entry.</param>
    public static KvError CheckProposal(StoreParts parts, Caller caller, int field, ReadOnlySpan<byte> request)
    {
        CheckPurpose purpose = field == LoggedRequest.TxnField ? CheckPurpose.TxnProposal : CheckPurpose.Call;
        return Check(parts, caller with { Purpose = purpose }, field, request);
    }

    public static KvError Txn(StoreParts parts, Caller caller, ReadOnlySpan<byte> request)
    {
        var txn = new TxnRequestView(request);
        foreach (ReadOnlySpan<byte> message in txn.Compares)
        {
            CompareView.TryRead(message, out CompareView compare);
            KvError error = parts.Auth.CheckRange(caller, isWrite: false, compare.Key, compare.RangeEnd);
            if (error != KvError.None)
                return error;
        }

        KvError success = Operations(parts, caller, txn.Success);
        return success != KvError.None ? success : Operations(parts, caller, txn.Failure);
    }

    /// <summary>Using a lease requires write permission on all keys attached to it.</summary>
    public static KvError Lease(StoreParts parts, Caller caller, long lease)
    {
        // Root passes even with a stale auth revision, as in etcd. Applying the request reports a missing lease.
        return parts.Auth.CheckRoot(caller.UserName) == KvError.None
            ? KvError.None
            : parts.Leases.CheckKeys(
                lease,
                (key, end) => parts.Auth.CheckRange(caller, isWrite: true, key, end),
                parts.Auth.PermissionsOf(caller));
    }

    private static KvError Check(StoreParts parts, Caller caller, int field, ReadOnlySpan<byte> request) => field switch
    {
        LoggedRequest.PutField => Put(parts, caller, request),
        LoggedRequest.DeleteRangeField => DeleteRange(parts, caller, request),
        LoggedRequest.TxnField => Txn(parts, caller, request),
        LeaseRevokeField => Lease(parts, caller, LeaseOf(request)),
        _ => KvError.None,
    };

    private static KvError Put(StoreParts parts, Caller caller, ReadOnlySpan<byte> request)
    {
        PutRequestView.TryRead(request, out PutRequestView put);
        KvError error = parts.Auth.CheckRange(caller, isWrite: true, put.Key, default);
        if (error == KvError.None && put.Lease != 0)
            error = Lease(parts, caller, put.Lease);
        if (error == KvError.None && put.WantsPrevious)
            error = parts.Auth.CheckRange(caller, isWrite: false, put.Key, default);
        return error;
    }

    private static KvError DeleteRange(StoreParts parts, Caller caller, ReadOnlySpan<byte> request)
    {
        DeleteRangeRequestView.TryRead(request, out DeleteRangeRequestView range);
        KvError error = parts.Auth.CheckRange(caller, isWrite: true, range.Key, range.RangeEnd);
        if (error == KvError.None && range.WantsPrevious)
            error = parts.Auth.CheckRange(caller, isWrite: false, range.Key, range.RangeEnd);
        return error;
    }

    private static KvError Range(StoreParts parts, Caller caller, ReadOnlySpan<byte> request)
    {
        RangeRequestView.TryRead(request, out RangeRequestView range);
        return parts.Auth.CheckRange(caller, isWrite: false, range.Key, range.RangeEnd);
    }

    private static KvError Operations(StoreParts parts, Caller caller, MessageList operations)
    {
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            KvError error = operation.Kind switch
            {
                RequestOpKind.Put => Put(parts, caller, operation.Request),
                RequestOpKind.DeleteRange => DeleteRange(parts, caller, operation.Request),
                RequestOpKind.Range => Range(parts, caller, operation.Request),
                RequestOpKind.Txn => Txn(parts, caller, operation.Request),
                _ => KvError.None,
            };
            if (error != KvError.None)
                return error;
        }

        return KvError.None;
    }

    private static long LeaseOf(ReadOnlySpan<byte> request)
    {
        long lease = 0;
        var reader = new ProtoReader(request);
        while (reader.MoveNext())
        {
            if (reader.Field == 1)
                lease = reader.Int64();
        }

        return lease;
    }
}
