using Kv.Peers;
using Kv.Peers.Outbound;
using Kv.Replication;
using Kv.Server.Boot;
using Kv.Storage.Log;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Corruption;

/// <summary>Compares this member's hash with those of all peers, which it asks in parallel.</summary>
/// <param name="timeout">The timeout for each of a member's URLs, without the time to read the store.</param>
internal sealed class PeerHashClient(
    OpenedMember member, PeerClient peers, TimeSpan timeout, TimeProvider time, ILogger log)
{
    // What even a slow disk reads.
    private const long BytesPerSecond = 20 << 20;

    private static readonly TimeSpan BehindPause = TimeSpan.FromMilliseconds(50);

    private readonly PeerRepairClient _repairs = new(peers, new LogMetadata(member.MemberId, member.ClusterId));

    public bool HasPeers => member.Store.Members.Members.Any(each => each.Id != member.MemberId);

    private TimeSpan Patience => timeout + TimeSpan.FromSeconds(member.Store.Backend.FileBytes / BytesPerSecond);

    /// <param name="isPatient">Whether to wait for peers that are behind, or that have a large store to read.</param>
    public async Task<HashComparison> CompareAsync(KeyValueHash own, bool isPatient, CancellationToken cancellationToken)
    {
        IReadOnlyList<ClusterMember> members = member.Store.Members.Members;
        HashReply[] replies = await Task.WhenAll(members.Where(each => each.Id != member.MemberId)
            .Select(each => AskAsync(each, HashComparison.RevisionToAsk(own), isPatient, cancellationToken)));
        bool isCopy = member.Marks.IsCopy;
        return new HashComparison(own, replies, new HashVote([.. members.Select(ToVote)]));

        MemberHash ToVote(ClusterMember each)
        {
            PeerHash? peer = Array.Find(replies, reply => reply.Member == each.Id)?.Hash;
            return each.Id == member.MemberId
                ? new MemberHash(each.Id, !each.IsLearner, own.Hash, isCopy)
                : new MemberHash(each.Id, !each.IsLearner, HashComparison.Comparable(own, peer), peer is { IsCopy: true });
        }
    }

    /// <summary>Asks a peer to check itself. Returns whether it answered, and will not repair itself.</summary>
    public async Task<bool> InsistsAsync(HashReply peer, KeyValueHash own, CancellationToken cancellationToken) =>
        await PeerClient.TryEachUrlAsync<bool>(
            peer.Urls,
            3 * Patience, // it reads its store twice, and waits for the others' hashes
            async (url, limit) => await _repairs.AskToCheckAsync(url, HashComparison.RevisionToAsk(own), limit),
            cancellationToken) == false;

    private async Task<HashReply> AskAsync(
        ClusterMember peer, long revision, bool isPatient, CancellationToken cancellationToken)
    {
        var reply = new HashReply(peer.Id, peer.PeerUrls, Hash: null);
        foreach (string text in peer.PeerUrls)
        {
            long start = time.GetTimestamp();
            reply = await AskAsync(reply, text, revision, isPatient ? Patience : timeout, cancellationToken);
            while (isPatient && reply.Error == CorruptionTexts.Future && time.GetElapsedTime(start) < timeout)
            {
                await Task.Delay(BehindPause, time, cancellationToken);
                reply = await AskAsync(reply, text, revision, Patience, cancellationToken);
            }

            if (reply.Hash is not null)
                break;
            CorruptionLog.FailedHashRequest(log, MemberIds.ToText(member.MemberId), revision, text, reply.Error);
        }

        return reply;
    }

    private async Task<HashReply> AskAsync(
        HashReply reply, string text, long revision, TimeSpan allowed, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(allowed);
        try
        {
            if (!PeerUrl.TryParse(text, out Uri? url))
                return reply with { Error = "the peer has no URL" };
            PeerResult<PeerHash> answer = await peers.GetHashAsync(url, member.ClusterId, revision, limit.Token);
            return reply with { Error = answer.Error, Hash = answer.IsRefused ? null : answer.Value };
        }
        catch (HttpRequestException fault)
        {
            return reply with { Error = fault.Message };
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return reply with { Error = $"no response within {allowed}" };
        }
    }
}
