using Etcdserverpb;
using Kv.Grpc;
using Kv.Server.Usage;
using Kv.Store;

namespace Kv.Server.Consensus;

/// <summary>Enforces the storage quota. A request that could grow the page file beyond the quota is rejected. The first
/// rejection raises the NOSPACE alarm through the Raft log, and all members then reject such requests until an
/// administrator frees space and disarms the alarm. Each full member raises its own alarm, so the alarm list shows
/// which members need space.
/// <para>It also enforces the limits on memory, leases, keys on a lease and prefixes. They raise no alarm, and only the
/// member that receives a request checks them.</para></summary>
internal sealed class Quota(StoreParts store, RequestProposer log, ulong memberId, long quotaBytes)
{
    private int _isRaising;
    private long _refusedLeases;
    private long _refusedLeaseKeys;

    // Set to 1 when a request does not fit in this member's quota. RaiseAsync resets it.
    private int _lacksRoom;

    public long Bytes => quotaBytes;

    /// <summary>If set, requests that add data are also rejected while the memory is full.</summary>
    public CallBudget? Memory { get; init; }

    public PrefixQuotas? Prefixes { get; init; }

    public long LeasesMax { get; set; } = long.MaxValue;

    public long RefusedLeases => Interlocked.Read(ref _refusedLeases);

    public long RefusedLeaseKeys => Interlocked.Read(ref _refusedLeaseKeys);

    public KvError CheckPut(ReadOnlySpan<byte> request)
    {
        if (store.Leases.IsAnyFull && !PutChecks.PutFitsLease(store.Leases, request))
            return Refuse(KvError.TooManyLeaseKeys, ref _refusedLeaseKeys);
        return Prefixes?.AllowsPut(request) == false ? KvError.PrefixFull : Check(QuotaCost.Put(request));
    }

    public KvError CheckTxn(ReadOnlySpan<byte> request)
    {
        if (store.Leases.IsAnyFull && !PutChecks.TxnFitsLeases(store.Leases, request))
            return Refuse(KvError.TooManyLeaseKeys, ref _refusedLeaseKeys);
        if (Prefixes?.AllowsTxn(request) == false)
            return KvError.PrefixFull;
        bool freesMemory = Memory is { IsMemoryFull: true } && PutChecks.ClaimsCompaction(store.Kv, request);
        return Check(QuotaCost.Txn(request), freesMemory);
    }

    public KvError CheckGrant() => store.Leases.Count >= LeasesMax
        ? Refuse(KvError.TooManyLeases, ref _refusedLeases)
        : Check(QuotaCost.LeaseGrant);

    /// <summary>Checks whether a request that could add <paramref name="cost"/> bytes may be proposed.</summary>
    public KvError Check(long cost, bool freesMemory = false)
    {
        if (cost == 0)
            return KvError.None;
        if (!freesMemory && Memory?.TryGrow() == false)
            return KvError.Overloaded;
        if (QuotaCost.Fits(cost, store.Backend.FileBytes, quotaBytes))
            return store.Alarms.HasNoSpace ? KvError.NoSpace : KvError.None;
        Volatile.Write(ref _lacksRoom, 1);
        return KvError.NoSpace;
    }

    /// <summary>Await this after <see cref="Check"/> returns NoSpace. It raises this member's alarm, unless the alarm
    /// is already raised or only another member is full.</summary>
    public async Task RaiseAsync()
    {
        bool lacksRoom = Interlocked.Exchange(ref _lacksRoom, 0) == 1;
        if (store.Alarms.HasNoSpace && (!lacksRoom || IsRaised()))
            return;
        if (Interlocked.Exchange(ref _isRaising, 1) == 1)
            return;
        try
        {
            await log.ProposeAsync(new InternalRaftRequest
            {
                Alarm = new AlarmRequest
                {
                    Action = AlarmRequest.Types.AlarmAction.Activate,
                    Alarm = AlarmType.Nospace,
                    MemberID = memberId,
                },
            });
        }
        finally
        {
            Volatile.Write(ref _isRaising, 0);
        }
    }

    private static KvError Refuse(KvError error, ref long count)
    {
        Interlocked.Increment(ref count);
        return error;
    }

    private bool IsRaised() => store.Alarms.Raised(AlarmType.Nospace).Any(alarm => alarm.MemberID == memberId);
}
