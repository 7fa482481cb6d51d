using Etcdserverpb;
using Grpc.Core;
using Kv.Replication;
using Kv.Store.Leases;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests lease renewals on the leader.</summary>
public sealed class KeepAliveTests
{
    private const long LeaseId = 5;

    /// <summary>A new leader may already have expired the lease and given its lock to another client.</summary>
    [Fact]
    public async Task A_lease_is_renewed_after_leadership_is_confirmed()
    {
        await using CallServer server = await CallServer.StartAsync();
        server.Must(new() { LeaseGrant = new() { ID = LeaseId, TTL = 60 } });
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call =
            server.Leases.LeaseKeepAlive();
        Task<long> first = KeepAsync(call);
        ReadBatch round = await server.NextRoundAsync();
        Assert.True(round.IsProofOnly);
        Assert.False(first.IsCompleted);
        round.Finish(ReadOutcome.Confirmed);
        Assert.Equal(60, await first.WaitAsync(Eventually.Deadline));

        // The leadership confirmation is reused for a short time.
        Assert.Equal(60, await KeepAsync(call).WaitAsync(Eventually.Deadline));

        server.Time.Advance(CallServer.ElectionTimeout);
        Task<long> late = KeepAsync(call);
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        Assert.Equal(60, await late.WaitAsync(Eventually.Deadline));
    }

    [Fact]
    public async Task A_renewal_that_is_confirmed_too_slowly_gets_no_response_but_keeps_the_lease()
    {
        await using CallServer server = await CallServer.StartAsync();
        server.Must(new() { LeaseGrant = new() { ID = LeaseId, TTL = 60 } });
        server.Time.Advance(TimeSpan.FromSeconds(50));
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call =
            server.Leases.LeaseKeepAlive();
        Task<long> kept = KeepAsync(call);
        ReadBatch round = await server.NextRoundAsync();

        server.Time.Advance(CallServer.ElectionTimeout);
        round.Finish(ReadOutcome.Confirmed);

        await Eventually.HoldsAsync(
            () => server.ExpiryTracker.TryGetLifetime(LeaseId, out LeaseLifetime life) && life.RemainingTtl > 50,
            "the lease is extended");
        Assert.False(kept.IsCompleted);
    }

    /// <summary>Another member may have applied and acknowledged the grant before this one.</summary>
    [Fact]
    public async Task A_lease_is_not_reported_missing_until_committed_entries_are_applied()
    {
        await using CallServer server = await CallServer.StartAsync();
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call =
            server.Leases.LeaseKeepAlive();
        Task<long> kept = KeepAsync(call);
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);

        ReadBatch round = await server.NextRoundAsync();
        Assert.False(round.IsProofOnly);
        server.Must(new() { LeaseGrant = new() { ID = LeaseId, TTL = 60 } });
        round.Finish(ReadOutcome.Confirmed);
        Assert.Equal(60, await kept.WaitAsync(Eventually.Deadline));

        server.Must(new() { LeaseRevoke = new() { ID = LeaseId } });
        Task<long> gone = KeepAsync(call);
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        Assert.Equal(0, await gone.WaitAsync(Eventually.Deadline));
    }

    private static async Task<long> KeepAsync(
        AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call)
    {
        await call.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = LeaseId });
        Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None));
        return call.ResponseStream.Current.TTL;
    }
}
