using System.Diagnostics;
using Etcdserverpb;
using Grpc.Core;
using Kv.Replication;
using Kv.Server.Configuration;
using Kv.Server.Consensus;
using Kv.Server.Logging;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Maintenance;

/// <summary>Compacts history according to <c>--auto-compaction-mode</c> and <c>--auto-compaction-retention</c>. Only
/// the leader proposes compactions, but all members sample revisions, so a new leader does not have to start over.
/// </summary>
internal sealed class AutoCompactor(
    AutoCompaction rule, MvccStore store, ReplicaView view, RequestProposer requests, TimeProvider time, ILogger log)
{
    // The check interval in revision mode, as in etcd.
    private static readonly TimeSpan RevisionInterval = TimeSpan.FromMinutes(5);

    /// <summary>Returns when the node stops.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => rule switch
    {
        AutoCompaction.ByAge byAge => RunByAgeAsync(new RevisionHistory(byAge.Retention), cancellationToken),
        AutoCompaction.ByRevisions byRevisions => RunByRevisionsAsync(byRevisions.Retention, cancellationToken),
        _ => Task.CompletedTask,
    };

    private async Task RunByAgeAsync(RevisionHistory history, CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(history.Interval, time);
        while (await WaitAsync(timer, cancellationToken))
        {
            long revision = history.Sample(store.CurrentRevision);
            if (!IsDue(revision))
                continue;
            long start = Stopwatch.GetTimestamp();
            Log.StartingPeriodicCompaction(log, revision, history.Retention);
            if (await CompactAsync(revision))
            {
                Log.CompletedPeriodicCompaction(
                    log, revision, history.Retention, Stopwatch.GetElapsedTime(start));
            }
        }
    }

    private async Task RunByRevisionsAsync(long retention, CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(RevisionInterval, time);
        while (await WaitAsync(timer, cancellationToken))
        {
            long revision = store.CurrentRevision - retention;
            if (!IsDue(revision))
                continue;
            long start = Stopwatch.GetTimestamp();
            Log.StartingRevisionCompaction(log, revision, retention);
            if (await CompactAsync(revision))
                Log.CompletedRevisionCompaction(log, revision, retention, Stopwatch.GetElapsedTime(start));
        }
    }

    private bool IsDue(long revision) => view.IsLeader && revision > Math.Max(store.CompactRevision, 0);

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
