using Kv.Peers.Outbound;
using Kv.Primitives;
using Kv.Store;

namespace Kv.Server.Versions;

/// <summary>Fetches the server versions of all members.</summary>
internal sealed class MemberVersions(ulong self, string announced, MembershipStore members, PeerClient peers)
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The version that this member reports.</summary>
    public string Announced => announced;

    /// <summary>Returns all peers' versions, plus this member's if it is valid. Returns null if any peer does not
    /// report a version.</summary>
    public async Task<IReadOnlyList<PeerVersion>?> AskAsync(CancellationToken cancellationToken)
    {
        var found = new List<PeerVersion>();
        if (PeerVersion.TryParse(announced, out PeerVersion own))
            found.Add(own);
        foreach (ClusterMember member in members.Members.Where(member => member.Id != self))
        {
            PeerVersion? reported =
                await peers.AskVersionAsync(
                    member, RequestTimeout, static versions => versions.Server, cancellationToken);
            if (reported is not { } version)
                return null;
            found.Add(version);
        }

        return found;
    }
}
