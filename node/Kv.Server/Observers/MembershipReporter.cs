using Kv.Server.Logging;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Observers;

/// <summary>Logs each applied membership change, with etcd's texts and fields.</summary>
internal sealed class MembershipReporter(ulong clusterId, ulong memberId, ILogger log)
{
    private readonly string _cluster = MemberIds.ToText(clusterId);
    private readonly string _self = MemberIds.ToText(memberId);

    public void OnReconfigured(ClusterMember? before, ClusterMember? after)
    {
        ClusterMember member = (after ?? before)!;
        string id = MemberIds.ToText(member.Id);
        if (before is null)
            Log.AddedPeer(log, _cluster, _self, id, member.PeerUrls, member.IsLearner);
        else if (after is null)
            Log.RemovedPeer(log, _cluster, _self, id, member.PeerUrls, member.IsLearner);
        else if (before.IsLearner && !after.IsLearner)
            Log.PromotedPeer(log, _cluster, _self, id);
        else
            Log.UpdatedPeer(log, _cluster, _self, id, member.PeerUrls, member.IsLearner);
    }
}
