using Kv.Operator.Clusters.Adoption;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Observing;

/// <summary>What the members of a cluster have answered in one reconcile pass. While the operator takes over a running
/// etcd cluster, the endpoints and the reports include those of that cluster's members.</summary>
internal sealed record MemberPoll(IReadOnlyList<MemberEndpoint> Endpoints, IReadOnlyList<MemberReport> Reports)
{
    /// <summary>The error with which a member has denied the operator access; null if no member has.</summary>
    public string? Denial { get; init; }

    /// <summary>The endpoint of the first member of the restored cluster while a restore replaces the cluster's data;
    /// otherwise null. That member has another cluster ID than the old members, so it is not polled with
    /// them.</summary>
    public MemberEndpoint? Successor { get; init; }

    /// <summary>The state of the etcd cluster that is being adopted; null if no adoption is in progress.</summary>
    public ObservedSource? Source { get; init; }

    /// <summary>Whether the members require authentication. A member that denies the operator access proves that they
    /// do. This is null if no member could say.</summary>
    public bool? IsAuthEnabled => Denial is null ? Reports.Min(report => report.IsAuthEnabled) : true;

    /// <summary>Returns the member list according to the member with the highest Raft term among those that have served
    /// a linearizable read. Returns null if no member has served such a read.</summary>
    public MemberEntry[]? MemberList(ClusterLayout layout)
    {
        MemberReport? newest =
            Reports.Where(report => report.Members is not null).MaxBy(report => report.Answer.Term);
        return newest?.Members?.Select(item => ToEntry(item, layout)).ToArray();
    }

    /// <summary>Converts an item of etcd's member list to the planner's model. A member of this KvCluster is named
    /// after its pod, and any other member after its ID.</summary>
    private static MemberEntry ToEntry(MemberListItem item, ClusterLayout layout)
    {
        string name = layout.MemberAt(item.PeerUrl) ?? AdoptionSourceReader.NameOf(item.Id);

        // As in etcd, a member that was added but has never started has an empty name in the list.
        return new MemberEntry(item.Id, name, item.PeerUrl)
        {
            IsLearner = item.IsLearner,
            HasStarted = item.Name.Length > 0,
            PublishedName = item.Name,
            OtherPeerUrls = item.OtherPeerUrls,
        };
    }
}
