using Kv.Files.Log;
using Kv.Peers;
using Kv.Peers.Outbound;
using Kv.Replication;
using Kv.Server.Opening;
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

    /// <summary>Whether peers can be expected to read their whole files within the timeout.</summary>
    public bool IsStoreSmall => ReadTime < timeout;

    private TimeSpan ReadTime => TimeSpan.FromSeconds(member.Store.Backend.FileBytes / BytesPerSecond);

    private TimeSpan Patience => timeout + ReadTime;

    /// <param name="isPatient">Whether to wait for peers that are behind, or that have a large store to read.</param>
    public async Task<HashComparison> CompareAsync(
        KeyValueHash own, HashSource source, bool isPatient, CancellationToken cancellationToken)
    {
        IReadOnlyList<ClusterMember> members = member.Store.Members.Members;
        HashReply[] replies = await Task.WhenAll(members.Where(each => each.Id != member.MemberId)
            .Select(each => AskAsync(each, HashComparison.RevisionToAsk(own), source, isPatient, cancellationToken)));
        bool isCopy = member.Marks.IsCopy;

        // At a revision without keys, etcd's hash from a compaction differs from its hash on request, and so does ours.
        bool isAmbiguous = own.CompactRevision > 0 && !member.Store.Kv.HasKeyAt(own.Revision);
        var vote = new HashVote([.. members.Select(ToVote)]) { Subject = $"hash at revision {own.Revision}" };
        return new HashComparison(own, replies, vote);

        MemberHash ToVote(ClusterMember each)
        {
            PeerHash? peer = Array.Find(replies, reply => reply.Member == each.Id)?.Hash;
            uint? hash = isAmbiguous && peer?.Hash != own.Hash ? null : HashComparison.Comparable(own, peer);
            return each.Id == member.MemberId
                ? new MemberHash(each.Id, !each.IsLearner, own.Hash, isCopy)
                : new MemberHash(each.Id, !each.IsLearner, hash, peer is { IsCopy: true });
        }
    }

    public async Task<HashVote> CompareStatesAsync(StateReport own, CancellationToken stop)
    {
        IReadOnlyList<ClusterMember> members = member.Store.Members.Members;
        return own.Compare(members, await Task.WhenAll(members.Select(ReportOfAsync)));

        async Task<StateReport?> ReportOfAsync(ClusterMember peer)
        {
            if (peer.Id == member.MemberId)
                return own;
            StateReport? report = null;
            await PeerClient.TryEachUrlAsync<bool>(
                peer.PeerUrls,
                timeout,
                async (url, limit) => (report = await _repairs.GetStatesAsync(url, limit)) is not null,
                stop);
            return report;
        }
    }

    /// <summary>Asks peers to check themselves. Returns whether all answered, and none will repair itself.</summary>
    /// <param name="revision">See <see cref="IPeerRepairs.CheckAsync"/>.</param>
    public async Task<bool> AllInsistAsync(IEnumerable<MemberHash> asked, long? revision, CancellationToken stop)
    {
        bool?[] isDamaged = await Task.WhenAll(asked
            .Select(peer => PeerClient.TryEachUrlAsync<bool>(
                member.Store.Members.Members.FirstOrDefault(each => each.Id == peer.Member)?.PeerUrls ?? [],
                4 * Patience, // it reads its store twice, and waits twice for the others
                async (url, limit) => await _repairs.AskToCheckAsync(url, revision, limit),
                stop)));
        return Array.TrueForAll(isDamaged, each => each == false);
    }

    private async Task<HashReply> AskAsync(
        ClusterMember peer, long revision, HashSource source, bool isPatient, CancellationToken cancellationToken)
    {
        var reply = new HashReply(peer.Id, peer.PeerUrls, Hash: null);
        foreach (string text in peer.PeerUrls)
        {
            long start = time.GetTimestamp();
            reply = await AskAsync(reply, text, revision, source, isPatient ? Patience : timeout, cancellationToken);
            while (isPatient && reply.Error == CorruptionTexts.Future && time.GetElapsedTime(start) < timeout)
            {
                await Task.Delay(BehindPause, time, cancellationToken);
                reply = await AskAsync(reply, text, revision, source, Patience, cancellationToken);
            }

            if (reply.Hash is not null)
                break;
            CorruptionLog.FailedHashRequest(log, MemberIds.ToText(member.MemberId), revision, text, reply.Error);
        }

        return reply;
    }

    private async Task<HashReply> AskAsync(
        HashReply reply, string text, long revision, HashSource source, TimeSpan allowed, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(allowed);
        try
        {
            if (!PeerUrl.TryParse(text, out Uri? url))
                return reply with { Error = "the peer has no URL" };
            PeerResult<PeerHash> answer =
                await peers.GetHashAsync(url, member.ClusterId, revision, source, limit.Token);
            return reply with { Error = answer.Error, Hash = answer.IsRefused ? null : answer.Value };
        }
        catch (HttpRequestException fault)
        {
            return reply with { Error = fault.Message };
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return reply with { Error = $"no response within {allowed}" };
        }
    }
}
