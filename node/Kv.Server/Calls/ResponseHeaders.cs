using Etcdserverpb;
using Kv.Replication;
using Kv.Store;

namespace Kv.Server.Calls;

/// <summary>Builds the header that nearly every response carries: cluster ID, member ID, term and revision.</summary>
internal sealed class ResponseHeaders(ulong clusterId, ulong memberId, ReplicaView view, MvccStore store)
{
    public ulong ClusterId => clusterId;

    public ulong MemberId => memberId;

    /// <summary>A header with the store's current revision.</summary>
    public ResponseHeader Now() => At(store.CurrentRevision);

    public ResponseHeader At(long revision) => new()
    {
        ClusterId = clusterId,
        MemberId = memberId,
        RaftTerm = view.Term,
        Revision = revision,
    };

    /// <summary>A header for responses that are serialized directly, without a protobuf object.</summary>
    public ReplyHeader ForReply() => new(clusterId, memberId, view.Term);

    /// <summary>A header for the Cluster service, whose responses carry no revision.</summary>
    public ResponseHeader WithoutRevision() => At(0);
}
