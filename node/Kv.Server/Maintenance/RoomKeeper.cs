using Etcdserverpb;
using Grpc.Core;
using Kv.Replication;
using Kv.Server.Consensus;
using Kv.Server.Heap;
using Kv.Server.Logging;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Maintenance;

/// <summary>Carries out <c>--compact-before-full</c>. It compacts the oldest history before the quota or the memory
/// runs out, as far as <see cref="StoreSpace"/> says. The compaction is an ordinary entry of the log, so other members,
/// the archive and a standby need not know why it was made. It keeps no state that a new leader would need.</summary>
internal sealed class RoomKeeper(
    StoreParts store,
    StoreRoom room,
    WriteGate gate,
    HistoryMonitor monitor,
    ReplicaView view,
    RequestProposer requests,
    StoreMaintenance maintenance,
    TimeProvider time,
    ILogger log)
{
    // The file is defragmented only if that gains this part of the quota.
    private const int ShrinkGainPart = 8;

    private static readonly TimeSpan CheckPause = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan FileCheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ShrinkPause = TimeSpan.FromMinutes(1);

    // The state of the store at the last search that found too little to free. A search reads the whole key index, so
    // it is repeated only after the store has changed enough.
    private (long CompactRevision, long UsedBytes)? _lastVainSearch;

    /// <summary>Whether the key index has too many old revisions. The next compaction can drop them only after the
    /// running one has ended, so that one must hurry. Thread-safe.</summary>
    public bool IsMemoryShort => room.Measure().FindMemoryGoal(HeapLimit.Bytes, isLeader: false) is not null;

    // The store itself always has one read open. Beside a snapshot, moving pages would only make the file grow.
    private bool HasLongReaders => store.Backend.OpenReadCount > 1;

    /// <summary>Compacts whenever that is due. Returns when the node stops.</summary>
    public Task CompactAsync(CancellationToken cancellationToken) => RepeatAsync(
        async () =>
        {
            await monitor.WaitAsync(cancellationToken);
            await Task.Delay(await CompactIfDueAsync(cancellationToken), time, cancellationToken);
        },
        cancellationToken);

    /// <summary>Defragments the file whenever its free pages have taken it beyond the quota. Returns when the node
    /// stops.</summary>
    public async Task ShrinkAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(FileCheckInterval, time);
        await RepeatAsync(
            async () =>
            {
                await timer.WaitForNextTickAsync(cancellationToken);
                if (!IsFileTooLarge() || HasLongReaders)
                    return;
                await maintenance.ShrinkAsync(DateTime.MaxValue, cancellationToken);
                await Task.Delay(ShrinkPause, time, cancellationToken);
            },
            cancellationToken);
    }

    private static async Task RepeatAsync(Func<Task> round, CancellationToken cancellationToken)
    {
        try
        {
            while (true)
                await round();
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The node is stopping.
        }
    }

    private bool IsFileTooLarge()
    {
        (long fileBytes, long quotaBytes) = (store.Backend.FileBytes, room.QuotaBytes);
        return quotaBytes > 0 && fileBytes >= quotaBytes && fileBytes - room.UsedBytes >= quotaBytes / ShrinkGainPart;
    }

    // Returns the pause before the next check.
    private async Task<TimeSpan> CompactIfDueAsync(CancellationToken cancellationToken)
    {
        // While writes are stopped, deleting history would admit none of them.
        if (store.Alarms.HasNoSpace || store.Alarms.WriteRefusal != KvError.None)
            return CheckPause;

        // The sizes mean nothing until the last compaction has freed its pages.
        long compacted = store.Kv.CompactRevision;
        if (!store.Kv.IsCompactionIdle)
        {
            monitor.Signal();
            return CheckPause;
        }

        StoreSpace space = room.Measure();
        HistoryGoal? forMemory = space.FindMemoryGoal(HeapLimit.Bytes, view.IsLeader);
        HistoryGoal? due = forMemory ?? space.FindQuotaGoal(gate.WaitingBytes, view.IsLeader);
        if (due is not { } goal || (!goal.IsUrgent && WasSearchedInVain(compacted, space)))
            return CheckPause;

        HistoryCut cut = await SearchAsync(goal).WaitAsync(cancellationToken);
        if (store.Kv.CompactRevision != compacted)
            return CheckPause;
        if (cut.Freed == 0 || (!goal.IsUrgent && cut.Freed < goal.Amount / 2))
        {
            _lastVainSearch = (compacted, space.UsedBytes);
            return goal.IsUrgent ? RetryPause : CheckPause;
        }

        return await ProposeAsync(cut.Revision, forMemory is null ? "quota" : "memory").WaitAsync(cancellationToken);
    }

    private bool WasSearchedInVain(long compacted, in StoreSpace space) =>
        _lastVainSearch is { } last && last.CompactRevision == compacted
        && space.UsedBytes < last.UsedBytes + space.GainBytesMin;

    private Task<HistoryCut> SearchAsync(HistoryGoal goal)
    {
        var found = new TaskCompletionSource<HistoryCut>(TaskCreationOptions.RunContinuationsAsynchronously);
        store.Kv.FindCut(goal, found.SetResult);
        return found.Task;
    }

    private async Task<TimeSpan> ProposeAsync(long revision, string limit)
    {
        try
        {
            var request = new InternalRaftRequest { Compaction = new CompactionRequest { Revision = revision } };
            (_, long current) = await requests.ProposeAsync(request, repeatsId: true);
            Log.CompactedForRoom(log, revision, current - revision, limit);
        }
        catch (RpcException) when (store.Kv.CompactRevision >= revision)
        {
            // Another member or a client was faster.
        }
        catch (RpcException refused)
        {
            Log.FailedAutoCompaction(log, revision, refused.Status.Detail);
            return RetryPause;
        }

        return CheckPause;
    }
}
