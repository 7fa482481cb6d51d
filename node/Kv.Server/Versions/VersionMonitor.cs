using Etcdserverpb;
using Grpc.Core;
using Kv.Replication;
using Kv.Server.Consensus;
using Kv.Store;
using Membershippb;

namespace Kv.Server.Versions;

/// <summary>On the leader, sets the cluster version to the oldest member's version, as etcd's monitor does. The version
/// is capped at <paramref name="limit"/>, so that members can still move back to that etcd release. During a downgrade,
/// it sets the target version instead.</summary>
internal sealed class VersionMonitor(
    MemberVersions versions,
    string limit,
    MembershipStore members,
    ReplicaView view,
    RequestProposer log,
    TimeProvider time)
{
    // The initial cluster version if some member does not report its version.
    private static readonly Version Unknown = new(3, 0, 0);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan InitialInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Returns when the node stops.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            while (true)
            {
                if (view.IsLeader)
                    await DecideAsync(cancellationToken);
                await Task.Delay(members.Version.Length == 0 ? InitialInterval : Interval, time, cancellationToken);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The node is stopping.
        }
    }

    private async Task DecideAsync(CancellationToken cancellationToken)
    {
        bool isSet = Version.TryParse(members.Version, out Version? current);
        if (isSet && members.Downgrade is { } target)
        {
            if (Version.TryParse(target, out Version? lower) && lower < current)
                await SetAsync(lower);
            return;
        }

        Version highest = ProductVersion.HighestCluster(versions.Announced, limit);
        if (isSet && current >= highest)
            return;
        Version decided = await LowestAsync(highest, cancellationToken) ?? Unknown;
        if (!isSet || decided > current)
            await SetAsync(decided);
    }

    private async Task SetAsync(Version version)
    {
        try
        {
            await log.ProposeAsync(new InternalRaftRequest
            {
                ClusterVersionSet = new ClusterVersionSetRequest { Ver = version.ToString(fieldCount: 3) },
            });
        }
        catch (RpcException)
        {
            // This member lost leadership. The next leader sets the version.
        }
    }

    // Returns null if any member does not report its version.
    private async Task<Version?> LowestAsync(Version highest, CancellationToken cancellationToken) =>
        await versions.AskAsync(cancellationToken) is { } found
            ? found.Select(static version => version.ToCluster()).Append(highest).Min()
            : null;
}
