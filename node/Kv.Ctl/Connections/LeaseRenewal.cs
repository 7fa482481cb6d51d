using System.Diagnostics;
using Etcdserverpb;
using Grpc.Core;

namespace Kv.Ctl.Connections;

/// <summary>Keeps a lease alive, through any member that responds.</summary>
internal sealed class LeaseRenewal(ClusterClient client, long id)
{
    private const int RenewalsPerLifetime = 3;

    private static readonly TimeSpan IntervalMax = TimeSpan.FromDays(1);

    /// <summary>The response has a TTL of 0 if the lease does not exist.</summary>
    public Task<LeaseKeepAliveResponse> RenewAsync(TimeSpan limit, CancellationToken cancelled) => client.RunAsync(
        (member, call) => AttemptAsync(member, call, limit / 2), new(IsRepeatable: true, limit), cancelled);

    /// <summary>Returns when the lease is revoked, or has not been renewed within its TTL.</summary>
    /// <param name="remaining">The time limit for the first renewal.</param>
    public async Task RunAsync(TimeSpan remaining, Action<LeaseKeepAliveResponse> renewed, CancellationToken cancelled)
    {
        try
        {
            while (await RenewAsync(remaining, cancelled) is { TTL: > 0 } response)
            {
                long start = Stopwatch.GetTimestamp();
                renewed(response);
                var lifetime = TimeSpan.FromSeconds(response.TTL);
                await Task.Delay(Limit(lifetime / RenewalsPerLifetime), cancelled);
                remaining = lifetime - Stopwatch.GetElapsedTime(start);
            }
        }
        catch (RequestException failure) when (failure.StatusCode == StatusCode.DeadlineExceeded)
        {
            // The lease must be presumed expired.
        }
    }

    private static TimeSpan Limit(TimeSpan time) => TimeSpan.FromTicks(Math.Clamp(time.Ticks, 0, IntervalMax.Ticks));

    // A frozen member gets only part of the time, so that another can still renew the lease.
    private async Task<LeaseKeepAliveResponse> AttemptAsync(
        MemberConnection member, CallOptions options, TimeSpan limit)
    {
        using var attempt = CancellationTokenSource.CreateLinkedTokenSource(options.CancellationToken);
        attempt.CancelAfter(Limit(limit));
        using var call = member.Leases.LeaseKeepAlive(options.WithCancellationToken(attempt.Token));
        await call.RequestStream.SendAsync(new LeaseKeepAliveRequest { ID = id });
        LeaseKeepAliveResponse response = await call.ResponseStream.ReceiveAsync();

        // Servers count a stream that is reset as a failed request.
        await call.RequestStream.CompleteAsync();
        await Task.WhenAny(call.ResponseStream.MoveNext(attempt.Token));
        return response;
    }
}
