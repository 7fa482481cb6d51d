using Etcdserverpb;
using Kv.Grpc;
using Kv.Store;

namespace Kv.Server.Consensus;

/// <summary>Enforces the storage quota. A request that could grow the page file beyond the quota is rejected. The first
/// rejection raises the NOSPACE alarm through the Raft log, and all members then reject such requests until an
/// administrator frees space and disarms the alarm. Each full member raises its own alarm, so the alarm list shows
/// which members need space.</summary>
internal sealed class Quota(Backend backend, AlarmStore alarms, RequestProposer log, ulong memberId, long quotaBytes)
{
    private int _isRaising;

    // Set to 1 when a request does not fit in this member's quota. RaiseAsync resets it.
    private int _lacksRoom;

    public long Bytes => quotaBytes;

    /// <summary>If set, requests that add data are also rejected while the memory is full.</summary>
    public CallBudget? Memory { get; init; }

    /// <summary>Checks whether a request that could add <paramref name="cost"/> bytes may be proposed.</summary>
    public KvError Check(long cost)
    {
        if (cost == 0)
            return KvError.None;
        if (Memory?.TryGrow() == false)
            return KvError.Overloaded;
        if (QuotaCost.Fits(cost, backend.FileBytes, quotaBytes))
            return alarms.HasNoSpace ? KvError.NoSpace : KvError.None;
        Volatile.Write(ref _lacksRoom, 1);
        return KvError.NoSpace;
    }

    /// <summary>Await this after <see cref="Check"/> returns NoSpace. It raises this member's alarm, unless the alarm
    /// is already raised or only another member is full.</summary>
    public async Task RaiseAsync()
    {
        bool lacksRoom = Interlocked.Exchange(ref _lacksRoom, 0) == 1;
        if (alarms.HasNoSpace && (!lacksRoom || IsRaised()))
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

    private bool IsRaised() => alarms.Raised(AlarmType.Nospace).Any(alarm => alarm.MemberID == memberId);
}
