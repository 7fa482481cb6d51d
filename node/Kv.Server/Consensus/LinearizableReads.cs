using System.Diagnostics;
using Grpc.Core;
using Kv.Replication;
using Kv.Server.Logging;
using Kv.Server.Observers;
using Kv.Server.Tracing;
using Kv.Store;

namespace Kv.Server.Consensus;

/// <summary>Ensures that a read sees every write acknowledged before the read arrived. A sole voter needs no round
/// trip. Otherwise concurrent readers share one ReadIndex round. The next round starts once the previous round's
/// readers are being served, so a busier node starts it later and batches more readers.</summary>
internal sealed class LinearizableReads(
    Inbox inbox, ReplicaView view, TimeSpan timeout, NodeDiagnostics diagnostics)
{
    private static readonly TimeSpan TryLimit = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private ReadRound? _gathering;

    /// <summary>The round in flight. It stays set until its readers are being served.</summary>
    private ReadRound? _asked;

    /// <summary>Whether a linearizable read can be served without a ReadIndex round.</summary>
    public bool IsConfirmed => view.ReadsLocally;

    /// <summary>Waits until the local store has every write acknowledged before this call. Throws with etcd's status if
    /// that cannot be confirmed.</summary>
    public ValueTask ConfirmAsync() => view.ReadsLocally ? ValueTask.CompletedTask : WaitAsync(Join());

    /// <summary>Like <see cref="ConfirmAsync"/>, for calls that must be answered without a quorum too. Returns false
    /// if the round fails or takes over a second.</summary>
    public async Task<bool> TryConfirmAsync(TimeProvider time)
    {
        try
        {
            await ConfirmAsync().AsTask().WaitAsync(TryLimit, time);
            return true;
        }
        catch (Exception fault) when (fault is RpcException or TimeoutException)
        {
            return false;
        }
    }

    /// <summary>Like <see cref="ConfirmAsync"/>, and returns the read index, or 0 if no round was needed.</summary>
    public async ValueTask<ulong> ObtainIndexAsync()
    {
        if (view.ReadsLocally)
            return 0;
        ReadRound round = Join();
        await WaitAsync(round);
        return round.Batch.Index;
    }

    /// <inheritdoc cref="ReplicaView.Covers"/>
    public bool Covers(ulong readIndex) => view.Covers(readIndex);

    /// <summary>Maps the outcome of a round to the error returned to its readers.</summary>
    public static KvError ErrorOf(ReadOutcome outcome) => outcome switch
    {
        ReadOutcome.LeaderChanged => KvError.LeaderChanged,
        ReadOutcome.TimedOut => KvError.Timeout,
        _ => KvError.None,
    };

    /// <summary>Waits for a round that the caller has joined. Throws like <see cref="ConfirmAsync"/>.</summary>
    public static async ValueTask WaitAsync(ReadRound round)
    {
        using Activity? waiting = Spans.BeginChild("read_index");
        KvError error = ErrorOf(await round.Batch.Done);
        if (error != KvError.None)
            throw GrpcErrors.ToException(error);
    }

    /// <summary>Joins the next round, which gives the same guarantee as <see cref="ConfirmAsync"/>. If there is no
    /// leader, the reader may also have to wait for the previous round to time out, as in etcd.</summary>
    public ReadRound Join()
    {
        lock (_lock)
        {
            // A round closes when the replica starts processing it. Readers that arrive later need a new round.
            if (_gathering is { Batch.IsOpen: true } open)
                return open;
            _gathering = new ReadRound();
            _ = EndAsync(_gathering);
            if (_asked is null)
                Ask(_gathering);
            return _gathering;
        }
    }

    private void Ask(ReadRound round)
    {
        _asked = round;
        inbox.Post(ReplicaEvent.Read(round.Batch));
    }

    private void AskNext()
    {
        lock (_lock)
        {
            if (ReferenceEquals(_gathering, _asked))
                _asked = null;
            else
                Ask(_gathering!);
        }
    }

    private async Task EndAsync(ReadRound round)
    {
        ReadOutcome outcome = await round.Batch.Done;
        round.Calls.Resume();

        // Queued behind the resumed calls, so the next round starts after the thread pool has served their connections.
        ThreadPool.UnsafeQueueUserWorkItem(static self => self.AskNext(), this, preferLocal: false);
        switch (outcome)
        {
            case ReadOutcome.LeaderChanged:
                diagnostics.Metrics.Server.Proposals.FailedReadIndexes.Increment();
                break;
            case ReadOutcome.TimedOut:
                diagnostics.Metrics.Server.Proposals.SlowReadIndexes.Increment();
                Log.TimedOutReadIndex(diagnostics.Log, timeout);
                break;
        }
    }
}
