using Kv.Raft;
using Kv.Store;

namespace Kv.Peers.Outbound;

/// <summary>What a process says about itself and its peers, in its response to <c>GET /members</c>.</summary>
/// <param name="Member">Null if the process sends no process ID, as etcd and older releases do.</param>
/// <param name="Confirmed">The process that it has confirmed for each member.</param>
internal sealed record PeerIdentity(
    ulong ClusterId,
    NodeId? Member,
    string Process,
    string Pod,
    IReadOnlyList<ClusterMember> Members,
    IReadOnlyDictionary<NodeId, string> Confirmed);
