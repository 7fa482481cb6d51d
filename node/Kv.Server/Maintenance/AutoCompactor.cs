using System.Diagnostics;
using Etcdserverpb;
using Grpc.Core;
using Kv.Replication;
using Kv.Server.Configuration;
using Kv.Server.Consensus;
using Kv.Server.Heap;
using Kv.Server.Logging;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Maintenance;

/// <summary>Compacts history according to <c>--auto-compaction-mode</c> and <c>--auto-compaction-retention</c>. Only
/// the leader proposes compactions, but all members sample revisions, so a new leader does not have to start over.
/// </summary>
internal sealed class AutoCompactor(
    AutoCompaction rule,
    StoreParts store,
    Quota quota,
    ReplicaView view,
    RequestProposer requests,
    TimeProvider time,
    ILogger log)
{
    // The check interval in revision mode, as in etcd.
    private static readonly TimeSpan RevisionInterval = TimeSpan.FromMinutes(5);

    private readonly RuntimeHeap _heap = new();

    /// <summary>Whether expired history must go early. etcd's schedule keeps up to twice the retention, and that extra
    /// history must not fill the quota, the page cache or the heap.</summary>
    /// <param name="quotaBytes">Not positive if there is no quota.</param>
    public static bool IsRoomShort(long dataBytes, long quotaBytes, long heapBytes, long memoryBytes) =>
        (quotaBytes > 0 && dataBytes > quotaBytes / 2) || Math.Max(dataBytes, heapBytes) > memoryBytes / 2;

    /// <summary>Returns when the node stops.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => rule switch
    {
        AutoCompaction.ByAge byAge => RunByAgeAsync(byAge.Retention, cancellationToken),
        AutoCompaction.ByRevisions byRevisions => RunByRevisionsAsync(byRevisions.Retention, cancellationToken),
        _ => Task.CompletedTask,
    };

    private async Task RunByAgeAsync(TimeSpan retention, CancellationToken cancellationToken)
    {
        var history = new RevisionHistory(retention, store.Kv.CurrentRevision);
        using var timer = new PeriodicTimer(history.TickInterval, time);
        while (await WaitAsync(timer, cancellationToken))
        {
            bool isRoomShort = IsRoomShort(store.Backend.InUseBytes, quota.Bytes, _heap.UsedBytes, _heap.LimitBytes)
                || quota.Prefixes is { IsAnyHistoryHalfFull: true };
            long revision = history.Tick(store.Kv.CurrentRevision, isRoomShort);
            if (!IsDue(revision))
                continue;
            long start = Stopwatch.GetTimestamp();
            Log.StartingPeriodicCompaction(log, revision, retention);
            if (await CompactAsync(revision))
            {
                history.OnCompacted();
                Log.CompletedPeriodicCompaction(log, revision, retention, Stopwatch.GetElapsedTime(start));
            }
        }
    }

    private async Task RunByRevisionsAsync(long retention, CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(RevisionInterval, time);
        while (await WaitAsync(timer, cancellationToken))
        {
            long revision = store.Kv.CurrentRevision - retention;
            if (!IsDue(revision))
                continue;
            long start = Stopwatch.GetTimestamp();
            Log.StartingRevisionCompaction(log, revision, retention);
            if (await CompactAsync(revision))
                Log.CompletedRevisionCompaction(log, revision, retention, Stopwatch.GetElapsedTime(start));
        }
    }

    private bool IsDue(long revision) => view.IsLeader && revision > Math.Max(store.Kv.CompactRevision, 0);

    private async Task<bool> CompactAsync(long revision)
    {
        try
        {
            await requests.ProposeAsync(new InternalRaftRequest
            {
                Compaction = new CompactionRequest { Revision = revision },
            });
            return true;
        }
        catch (RpcException refused)
        {
            // The revision is already compacted, or there is no leader. The next round tries again.
            Log.FailedAutoCompaction(log, revision, refused.Status.Detail);
            return false;
        }
    }

    private static async Task<bool> WaitAsync(PeriodicTimer timer, CancellationToken cancellationToken)
    {
        try
        {
            return await timer.WaitForNextTickAsync(cancellationToken);
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }
}
