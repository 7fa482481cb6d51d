using Kv.Peers.Outbound;
using Kv.Raft;
using Kv.Store;

namespace Kv.Server.Membership;

/// <summary>Keeps the transport's peers in sync with the cluster membership.</summary>
/// <param name="reported">The member list received when joining. This member must talk to those peers long before it
/// applies the entries that add them.</param>
internal sealed class PeerList(
    ulong self, MembershipStore members, IReadOnlyList<ClusterMember> reported, PeerTransport transport)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<ulong, IReadOnlyList<string>> _known = [];

    /// <summary>Call this at startup and after every membership change. Thread-safe.</summary>
    public void Update()
    {
        lock (_lock)
        {
            ClusterMember[] others =
            [
                .. members.Members.Where(member => member.Id != self),
                .. reported.Where(member => member.Id != self && IsNotYetAdded(member.Id)),
            ];
            foreach (ulong gone in _known.Keys.Except(others.Select(member => member.Id)).ToArray())
            {
                _known.Remove(gone);
                transport.RemovePeer(new NodeId(gone));
            }

            foreach (ClusterMember member in others)
                Update(member);
        }
    }

    private bool IsNotYetAdded(ulong id) => members.Find(id) is null && !members.IsRemoved(id);

    private void Update(ClusterMember member)
    {
        var id = new NodeId(member.Id);
        if (!_known.TryGetValue(member.Id, out IReadOnlyList<string>? urls))
            transport.AddPeer(id, member.PeerUrls);
        else if (!urls.SequenceEqual(member.PeerUrls))
            transport.UpdatePeer(id, member.PeerUrls);
        _known[member.Id] = member.PeerUrls;
    }
}
