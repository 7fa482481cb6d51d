using Etcdserverpb;
using Grpc.Core;
using Kv.Primitives;
using Kv.Replication;
using Kv.Server.Consensus;
using Kv.Server.Logging;
using Kv.Store;
using Membershippb;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Versions;

/// <summary>On the leader, ends a downgrade once all members run the target version, as etcd's monitor does.</summary>
/// <param name="interval">The time between checks; null disables them.</param>
internal sealed class DowngradeMonitor(
    MemberVersions versions,
    MembershipStore members,
    ReplicaView view,
    RequestProposer requests,
    TimeSpan? interval,
    TimeProvider time,
    ILogger log)
{
    /// <summary>Returns when the node stops.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        if (interval is not { } pause)
            return;
        using var timer = new PeriodicTimer(pause, time);
        try
        {
            while (await timer.WaitForNextTickAsync(cancellationToken))
            {
                if (view.IsLeader && members.Downgrade is { } target && await IsReachedAsync(target, cancellationToken))
                    await EndAsync(target);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The node is stopping.
        }
    }

    private async Task<bool> IsReachedAsync(string target, CancellationToken cancellationToken) =>
        members.Version == target
        && PeerVersion.TryParse(target, out PeerVersion targetVersion)
        && await versions.AskAsync(cancellationToken) is { } found
        && found.All(version => version == targetVersion);

    private async Task EndAsync(string target)
    {
        try
        {
            await requests.ProposeAsync(
                new InternalRaftRequest { DowngradeInfoSet = new DowngradeInfoSetRequest { Enabled = false } });
            Log.Downgraded(log, target);
        }
        catch (RpcException)
        {
            // This member lost leadership. The next leader ends the downgrade.
        }
    }
}
