using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Grpc;
using Kv.Primitives;
using Kv.Server.Consensus;
using Kv.Store;
using Membershippb;

namespace Kv.Server.Versions;

/// <summary>Handles cluster downgrade requests. Once a downgrade is enabled, members can be replaced by members one
/// minor version older. The leader lowers the cluster version and ends the downgrade when all members run the older
/// version (<see cref="DowngradeMonitor"/>). Every step goes through the Raft log.</summary>
internal sealed class DowngradeHandler(MembershipStore members, RequestProposer log, LinearizableReads reads)
{
    /// <summary>Checks that a downgrade can start now, and throws with etcd's status if not. Returns the cluster
    /// version as major.minor.</summary>
    public async Task<string> ValidateAsync(string version, GrpcCall call)
    {
        await CheckAsync(version, call);
        return Short(members.Version);
    }

    /// <summary>Starts a downgrade.</summary>
    public async Task<string> EnableAsync(string version, Caller caller, GrpcCall call)
    {
        PeerVersion target = await CheckAsync(version, call);
        string before = Short(members.Version);
        await SetAsync(
            new DowngradeInfoSetRequest { Enabled = true, Ver = target.ToCluster().ToString(fieldCount: 3) }, caller);
        return before;
    }

    /// <summary>Cancels the current downgrade. Does nothing if there is none (etcd 3.5 returns an error). Members that
    /// were already downgraded stay, so the cluster version stays lowered too.</summary>
    public async Task<string> CancelAsync(Caller caller)
    {
        await reads.ConfirmAsync();
        if (members.Downgrade is not null)
            await SetAsync(new DowngradeInfoSetRequest(), caller);
        return Short(members.Version);
    }

    // Accepts "3.6" or "3.6.4". The patch number is ignored.
    private static bool TryParse(string text, out PeerVersion version) =>
        PeerVersion.TryParse(text, out version) || PeerVersion.TryParse(text + ".0", out version);

    private static string Short(string version) => version[..Math.Max(0, version.LastIndexOf('.'))];

    // kv-node holds the cluster version below its own, so the step that etcd's users expect is often unnecessary.
    private static bool IsAlreadyCompatible(PeerVersion cluster, PeerVersion target) =>
        target >= cluster && PeerVersion.TryParse(ProductText.ServerVersion, out PeerVersion own) && target < own;

    private async Task<PeerVersion> CheckAsync(string version, GrpcCall call)
    {
        if (!TryParse(version, out PeerVersion target))
            throw GrpcErrors.ToException(KvError.WrongDowngradeVersionFormat);
        if (!PeerVersion.TryParse(members.Version, out _))
            throw new RpcException(GrpcErrors.ToStatus(KvError.ClusterVersionUnavailable, call));
        await reads.ConfirmAsync();
        bool isKnown = PeerVersion.TryParse(members.Version, out PeerVersion cluster);
        if (isKnown && members.Downgrade is null && IsAlreadyCompatible(cluster, target))
        {
            throw GrpcErrors.ToException(
                KvError.InvalidDowngradeTargetVersion,
                $"no downgrade is needed, because the cluster version is {Short(members.Version)}; "
                + $"you can replace the members with etcd {target.Major}.{target.Minor} one at a time");
        }

        if (!isKnown || target != cluster with { Minor = cluster.Minor - 1 })
            throw GrpcErrors.ToException(KvError.InvalidDowngradeTargetVersion);
        if (members.Downgrade is not null)
            throw GrpcErrors.ToException(KvError.DowngradeInProcess);
        return target;
    }

    private Task<Applied<IMessage?>> SetAsync(DowngradeInfoSetRequest request, Caller caller) =>
        log.ProposeAsync(new InternalRaftRequest { DowngradeInfoSet = request }, caller);
}
