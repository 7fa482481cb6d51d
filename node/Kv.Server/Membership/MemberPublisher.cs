using Etcdserverpb;
using Grpc.Core;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Configuration;
using Kv.Server.Consensus;
using Kv.Server.Versions;
using Kv.Store;
using Membershippb;

namespace Kv.Server.Membership;

/// <summary>Publishes this member's name and client URLs through the Raft log. The member serves clients only after
/// that, because it proves that proposals can commit. A sole member also sets the cluster version at once; in larger
/// clusters <see cref="VersionMonitor"/> does that.</summary>
internal sealed class MemberPublisher(
    RequestProposer log,
    ReplicaView view,
    MembershipStore members,
    ulong memberId,
    MemberSettings settings,
    OpeningEntries opening)
{
    private static readonly TimeSpan LeaderPollInterval = TimeSpan.FromMilliseconds(2);

    public async Task PublishAsync(CancellationToken cancellationToken)
    {
        await WaitForLeaderAsync(cancellationToken);
        await UntilLoggedAsync(() => opening.EnableAuthAsync(cancellationToken), cancellationToken);
        await UntilLoggedAsync(
            () => log.ProposeAsync(new InternalRaftRequest
            {
                ClusterMemberAttrSet = new ClusterMemberAttrSetRequest
                {
                    MemberID = memberId,
                    MemberAttributes = new Attributes
                    {
                        Name = settings.Name,
                        ClientUrls = { settings.AdvertiseClientUrls.Select(url => url.ToString()) },
                    },
                },
            }),
            cancellationToken);
        await UntilLoggedAsync(opening.SealAsync, cancellationToken);
        if (members.Version.Length > 0 || members.Members.Count > 1)
            return;
        Version highest = ProductVersion.HighestCluster(settings.AnnouncedVersion, settings.ClusterVersionMax);
        await UntilLoggedAsync(
            () => log.ProposeAsync(new InternalRaftRequest
            {
                ClusterVersionSet = new ClusterVersionSetRequest { Ver = highest.ToString(fieldCount: 3) },
            }),
            cancellationToken);
    }

    // Wait for a leader first. Without one, the proposal would be dropped and retried only after its timeout.
    private async Task WaitForLeaderAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(LeaderPollInterval);
        while (view.Leader == NodeId.None)
            await timer.WaitForNextTickAsync(cancellationToken);
    }

    private static async Task UntilLoggedAsync(Func<Task> propose, CancellationToken cancellationToken)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            try
            {
                await propose();
                return;
            }
            catch (RpcException)
            {
                // The proposal timed out because there is no leader yet. Retry.
            }
        }
    }
}
