namespace Kv.Server.Leases;

/// <summary>Sends the renewals that reach a follower together to the leader in one request, because a request costs
/// several times as much as the rest of a renewal. A batch reports only successes. The caller forwards every other
/// renewal on its own, as etcd does, and gets its error or its retries there. Thread-safe.</summary>
/// <param name="send">Returns a TTL for each lease, or null if the leader did not answer in time or has no batches.
/// </param>
internal sealed class RenewalBatcher(Func<long[], Task<long[]?>> send, TimeProvider time)
{
    public const int LeasesMax = 1024;

    // With only one, a renewal would often wait for two round trips to a distant leader.
    public const int SendersMax = 4;

    /// <summary>How long renewals go one by one after a batch has failed, as it does if the leader is etcd.</summary>
    public static readonly TimeSpan Suspension = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private List<(long Lease, TaskCompletionSource<long> Ttl)> _waiting = [];
    private int _senders;
    private long? _failedAt;

    private bool IsSuspended => _failedAt is { } at && time.GetElapsedTime(at) < Suspension;

    /// <summary>Returns the lease's TTL, or 0 if it may not have been renewed.</summary>
    public Task<long> TryRenewAsync(long lease)
    {
        var ttl = new TaskCompletionSource<long>();
        lock (_lock)
        {
            if (_waiting.Count == LeasesMax || IsSuspended)
                return Task.FromResult(0L);
            _waiting.Add((lease, ttl));
            if (_waiting.Count > 1 || _senders == SendersMax)
                return ttl.Task;
            _senders++;
        }

        StartSender();
        return ttl.Task;
    }

    // The calls that are already in the pool's queue can still join the batch.
    private void StartSender() =>
        ThreadPool.UnsafeQueueUserWorkItem(static self => _ = self.SendAsync(), this, preferLocal: false);

    private async Task SendAsync()
    {
        List<(long Lease, TaskCompletionSource<long> Ttl)> batch;
        bool sends;
        lock (_lock)
            (batch, _waiting, sends) = (_waiting, [], _waiting.Count > 0 && !IsSuspended);
        long[]? ttls = null;
        try
        {
            if (sends)
                ttls = await send([.. batch.Select(each => each.Lease)]);
        }
        finally
        {
            EndSender(hasFailed: sends && ttls is null);

            // The callers continue on this thread, so a connection sends all its responses at once.
            using FollowUps.Scope followUps = FollowUps.Collect();
            for (int at = 0; at < batch.Count; at++)
                batch[at].Ttl.SetResult(ttls?[at] ?? 0);
        }
    }

    private void EndSender(bool hasFailed)
    {
        lock (_lock)
        {
            if (hasFailed)
                _failedAt = time.GetTimestamp();
            if (_waiting.Count == 0)
            {
                _senders--;
                return;
            }
        }

        StartSender();
    }
}
