using System.Threading.Channels;
using Kv.Server.Leases;
using Kv.Testing;

namespace Kv.Node.Tests.Leases;

public sealed class RenewalBatcherTests
{
    private readonly Channel<Batch> _sent = Channel.CreateBounded<Batch>(RenewalBatcher.SendersMax);
    private readonly ManualTime _time = new(DateTimeOffset.UnixEpoch);
    private readonly RenewalBatcher _batcher;

    public RenewalBatcherTests() => _batcher = new RenewalBatcher(SendAsync, _time);

    [Fact]
    public async Task Waiting_renewals_share_a_request_and_too_many_go_on_their_own()
    {
        Batch last = await OccupySendersAsync();
        long[] leases = [.. Enumerable.Range(1, RenewalBatcher.LeasesMax).Select(each => (long)each)];
        Task<long[]> renewals = Task.WhenAll(leases.Select(_batcher.TryRenewAsync));
        Assert.Equal(0, await _batcher.TryRenewAsync(-1).WaitAsync(Eventually.Deadline));

        last.Ttls.SetResult([5]);
        Batch shared = await NextAsync();
        shared.Ttls.SetResult([.. shared.Leases.Select(lease => lease % 7)]);

        Assert.Equal(leases.Select(lease => lease % 7), await renewals.WaitAsync(Eventually.Deadline));
    }

    [Fact]
    public async Task After_a_failure_renewals_go_on_their_own_for_a_while()
    {
        Batch last = await OccupySendersAsync();
        Task<long> waiting = _batcher.TryRenewAsync(1);

        last.Ttls.SetResult(null);

        Assert.Equal(0, await waiting.WaitAsync(Eventually.Deadline));
        Assert.Equal(0, await _batcher.TryRenewAsync(2).WaitAsync(Eventually.Deadline));
        _time.Advance(RenewalBatcher.Suspension);
        _ = _batcher.TryRenewAsync(3);
        Assert.Equal(3, Assert.Single((await NextAsync()).Leases));
    }

    private async Task<Batch> OccupySendersAsync()
    {
        Batch? last = null;
        for (int sender = 0; sender < RenewalBatcher.SendersMax; sender++)
        {
            _ = _batcher.TryRenewAsync(sender);
            last = await NextAsync();
        }

        return last!;
    }

    private Task<Batch> NextAsync() => _sent.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Deadline);

    private Task<long[]?> SendAsync(long[] leases)
    {
        var batch = new Batch(leases, new TaskCompletionSource<long[]?>());
        _sent.Writer.TryWrite(batch);
        return batch.Ttls.Task;
    }

    private sealed record Batch(long[] Leases, TaskCompletionSource<long[]?> Ttls);
}
