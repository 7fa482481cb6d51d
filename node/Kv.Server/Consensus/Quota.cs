using Etcdserverpb;
using Kv.Grpc;
using Kv.Server.Usage;
using Kv.Store;

namespace Kv.Server.Consensus;

/// <summary>Enforces the storage quota. A request for which <see cref="StoreRoom"/> has no room is rejected. The first
/// rejection raises the NOSPACE alarm through the Raft log, and all members then reject such requests until an
/// administrator frees space and disarms the alarm. Each full member raises its own alarm, so the alarm list shows
/// which members need space.
/// <para>It also enforces the limits on memory, leases, keys on a lease and prefixes. They raise no alarm, and only the
/// member that receives a request checks them.</para></summary>
internal sealed class Quota(StoreParts store, RequestProposer log, ulong memberId, StoreRoom room, WriteGate gate)
{
    private int _isRaising;
    private long _refusedLeases;
    private long _refusedLeaseKeys;

    // Set to 1 when a request does not fit in this member's quota. RaiseAsync resets it.
    private int _lacksRoom;

    public long Bytes => room.QuotaBytes;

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
        return CheckSpace(cost);
    }

    /// <summary>The fast path before a proposal. If it returns false, call <see cref="AwaitRoomAsync"/>.</summary>
    public bool HasAmpleRoom(long bytes) => gate.IsOpenFor(bytes);

    /// <summary>Lets a request that has passed <see cref="Check"/> wait at the <see cref="WriteGate"/>, and checks its
    /// space again. Propose it at once afterwards, because the next request counts on seeing it.</summary>
    public async ValueTask<KvError> AwaitRoomAsync(long cost)
    {
        if (cost == 0 || gate.IsOpenFor(cost))
            return KvError.None;
        KvError error = await gate.PassAsync(cost);
        return error == KvError.None ? CheckSpace(cost) : error;
    }

    /// <summary>Raises this member's alarm after an entry has taken the file to the quota, unless the member can make
    /// room by itself.</summary>
    public Task RaiseUnlessMakingRoomAsync() =>
        room.CompactsBeforeFull && !room.IsFullFor(cost: 1) ? Task.CompletedTask : RaiseAsync();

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

    private KvError CheckSpace(long cost)
    {
        if (!room.IsFullFor(cost))
            return store.Alarms.HasNoSpace ? KvError.NoSpace : KvError.None;
        Volatile.Write(ref _lacksRoom, 1);
        return KvError.NoSpace;
    }

    private bool IsRaised() => store.Alarms.Raised(AlarmType.Nospace).Any(alarm => alarm.MemberID == memberId);
}
