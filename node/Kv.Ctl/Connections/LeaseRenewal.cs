using System.Diagnostics;
using Etcdserverpb;
using Grpc.Core;

namespace Kv.Ctl.Connections;

/// <summary>Keeps a lease alive, through any member that responds. All renewals share one stream, because a member that
/// shuts down refuses new calls but serves open streams for some seconds.</summary>
internal sealed class LeaseRenewal(ClusterClient client, long id)
{
    private const int RenewalsPerLifetime = 3;

    private static readonly TimeSpan IntervalMax = TimeSpan.FromDays(1);

    // The lease is known to exist for _lifetime after the timestamp _renewedAt.
    private long _renewedAt;
    private TimeSpan _lifetime;

    /// <summary>Whether a member has answered a renewal.</summary>
    public bool WasAnswered { get; private set; }

    /// <summary>The response has a TTL of 0 if the lease does not exist.</summary>
    public Task<LeaseKeepAliveResponse> RenewAsync(TimeSpan limit, CancellationToken cancellationToken)
    {
        (_renewedAt, _lifetime) = (Stopwatch.GetTimestamp(), limit);
        return client.RunAsync(
            (member, call) => FollowAsync(member, call, renewed: null),
            new(IsRepeatable: true, limit),
            cancellationToken);
    }

    /// <summary>Returns when the lease is revoked, or has not been renewed within its TTL.</summary>
    /// <param name="remaining">The time limit for the first renewal.</param>
    public async Task RunAsync(
        TimeSpan remaining, Action<LeaseKeepAliveResponse> renewed, CancellationToken cancellationToken)
    {
        (_renewedAt, _lifetime) = (Stopwatch.GetTimestamp(), remaining);
        using var expiry = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        expiry.CancelAfter(Limit(remaining, RenewalsPerLifetime * IntervalMax));
        try
        {
            await client.RunAsync(
                (member, call) => FollowAsync(member, call, OnRenewed),
                new(IsRepeatable: true, TimeLimit: null),
                expiry.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // The lease must be presumed expired.
        }

        void OnRenewed(LeaseKeepAliveResponse response)
        {
            expiry.CancelAfter(Limit(_lifetime, RenewalsPerLifetime * IntervalMax));
            renewed(response);
        }
    }

    private static TimeSpan Limit(TimeSpan time, TimeSpan max) =>
        TimeSpan.FromTicks(Math.Clamp(time.Ticks, 0, max.Ticks));

    /// <param name="renewed">Null to renew only once.</param>
    private async Task<LeaseKeepAliveResponse> FollowAsync(
        MemberConnection member, CallOptions options, Action<LeaseKeepAliveResponse>? renewed)
    {
        using var attempt = CancellationTokenSource.CreateLinkedTokenSource(options.CancellationToken);
        using var call = member.OpenDuplex(Rpc.LeaseKeepAlive, options.WithCancellationToken(attempt.Token));
        while (true)
        {
            // A frozen member gets only part of the time, so that another can still renew the lease.
            attempt.CancelAfter(Limit((_lifetime - Stopwatch.GetElapsedTime(_renewedAt)) / 2, IntervalMax));
            await call.RequestStream.SendAsync(new LeaseKeepAliveRequest { ID = id });
            LeaseKeepAliveResponse response = await call.ResponseStream.ReceiveAsync();
            WasAnswered = true;
            if (response.TTL <= 0 || renewed is null)
            {
                // Servers count a stream that is reset as a failed request.
                await Task.WhenAny(call.RequestStream.CompleteAsync());
                await Task.WhenAny(call.ResponseStream.MoveNext(attempt.Token));
                return response;
            }

            attempt.CancelAfter(Timeout.InfiniteTimeSpan);
            (_renewedAt, _lifetime) = (Stopwatch.GetTimestamp(), TimeSpan.FromSeconds(response.TTL));
            renewed(response);
            await Task.Delay(Limit(_lifetime / RenewalsPerLifetime, IntervalMax), options.CancellationToken);
        }
    }
}
