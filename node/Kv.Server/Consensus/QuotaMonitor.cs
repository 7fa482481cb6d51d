using System.Threading.Channels;
using Grpc.Core;
using Kv.Replication;
using Kv.Store;

namespace Kv.Server.Consensus;

/// <summary>Raises the NOSPACE alarm when an applied entry takes the page file over its quota. <see cref="Quota"/> sees
/// only this member's clients, so a follower without clients would otherwise grow until its disk is full. Committed
/// entries are still applied, as on every member; only entries after the alarm are rejected.</summary>
/// <param name="next">The observer to which all events are forwarded.</param>
internal sealed class QuotaMonitor(StoreParts store, long quotaBytes, IApplyObserver next) : IApplyObserver
{
    // A signal that the quota was exceeded. Repeated signals are coalesced.
    private readonly Channel<bool> _passed = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    public void OnInstalling(bool isUnderWay) => next.OnInstalling(isUnderWay);

    public void OnStarting() => next.OnStarting();

    public long OnApplied(ReadOnlySpan<byte> entry, KvError error, Reply? reply)
    {
        // The cheap size check comes first, so entries are parsed only near the quota.
        if (!QuotaCost.Fits(Math.Max(1, entry.Length), store.Backend.FileBytes, quotaBytes)
            && error == KvError.None
            && LoggedRequest.TryParse(entry, out LoggedRequest request)
            && QuotaCost.Of(request) > 0)
        {
            _passed.Writer.TryWrite(true);
        }

        return next.OnApplied(entry, error, reply);
    }

    /// <summary>Raises the alarm when it is due. Returns when the node stops.</summary>
    public async Task RunAsync(Quota quota, CancellationToken cancellationToken)
    {
        try
        {
            await foreach (bool _ in _passed.Reader.ReadAllAsync(cancellationToken))
                await RaiseAsync(quota);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The node is stopping.
        }
    }

    private static async Task RaiseAsync(Quota quota)
    {
        try
        {
            await quota.RaiseUnlessMakingRoomAsync();
        }
        catch (RpcException)
        {
            // Probably there is no leader, so the store cannot grow either. The next applied write triggers a retry.
        }
    }
}
