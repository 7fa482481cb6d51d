using Kv.Peers;
using Kv.Peers.Outbound;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Corruption;

/// <summary>Requests the key hash at a revision from all peers in parallel.</summary>
/// <param name="timeout">The timeout for each of a member's URLs.</param>
internal sealed class PeerHashClient(
    ulong self, ulong clusterId, MembershipStore members, PeerClient peers, TimeSpan timeout, ILogger log)
{
    public ulong Self => self;

    public bool HasPeers => members.Members.Any(member => member.Id != self);

    /// <summary>Returns one reply for each peer that has a peer URL.</summary>
    public async Task<IReadOnlyList<HashReply>> AskAsync(long revision, CancellationToken cancellationToken) =>
        await Task.WhenAll(
            members.Members
                .Where(member => member.Id != self && member.PeerUrls.Count > 0)
                .Select(member => AskAsync(member, revision, cancellationToken)));

    private async Task<HashReply> AskAsync(ClusterMember member, long revision, CancellationToken cancellationToken)
    {
        var reply = new HashReply(member.Id, member.PeerUrls, Hash: null);
        foreach (string text in member.PeerUrls)
        {
            reply = await AskAsync(reply, text, revision, cancellationToken);
            if (reply.Hash is not null)
                break;
            CorruptionLog.FailedHashRequest(log, MemberIds.ToText(self), revision, text, reply.Error);
        }

        return reply;
    }

    private async Task<HashReply> AskAsync(
        HashReply reply, string text, long revision, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        try
        {
            if (!PeerUrl.TryParse(text, out Uri? url))
                return reply with { Error = "the peer has no URL" };
            PeerResult<PeerHash> answer = await peers.GetHashAsync(url, clusterId, revision, limit.Token);
            return answer.IsRefused ? reply with { Error = answer.Error } : reply with { Hash = answer.Value };
        }
        catch (HttpRequestException fault)
        {
            return reply with { Error = fault.Message };
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return reply with { Error = $"no response within {timeout}" };
        }
    }
}
