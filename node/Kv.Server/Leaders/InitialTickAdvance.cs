using Kv.Peers.Outbound;
using Kv.Replication;
using Kv.Server.Configuration;

namespace Kv.Server.Leaders;

/// <summary>Speeds up the first election (<c>--initial-election-tick-advance</c>). A starting member normally waits an
/// election timeout for a leader, but there is none if the whole cluster is starting. Once two peers are connected,
/// most of that wait is skipped. As in etcd, two ticks remain for a slow leader's heartbeat, and nothing is skipped
/// after five seconds.</summary>
internal sealed class InitialTickAdvance(TimingSettings timing, PeerTransport transport, Inbox inbox, TimeProvider time)
{
    private const int TicksLeft = 2;
    private const int ReachableMin = 2;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns after skipping the ticks, on timeout, or when the node stops. A sole member does not need this,
    /// because it campaigns at once.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        if (!timing.SkipsFirstTicks)
            return;
        using var timer = new PeriodicTimer(Interval, time);
        for (TimeSpan waited = TimeSpan.Zero; waited < WaitTimeout; waited += Interval)
        {
            if (transport.ActiveCount >= ReachableMin)
            {
                inbox.Post(ReplicaEvent.SkipTicks(timing.ElectionTicks - TicksLeft));
                return;
            }

            Task tick = timer.WaitForNextTickAsync(cancellationToken).AsTask();
            await tick.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (cancellationToken.IsCancellationRequested)
                return;
        }
    }
}
