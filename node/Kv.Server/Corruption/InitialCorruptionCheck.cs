using Kv.Server.Opening;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Corruption;

/// <summary>Compares this member's hash with its peers' before it starts serving. A member that the majority outvotes
/// must not vote, serve or lead. Peers that are down or have compacted further are skipped.</summary>
internal static class InitialCorruptionCheck
{
    /// <summary>Returns null if the member has no peers.</summary>
    public static async Task<HashComparison?> RunAsync(
        OpenedMember member, PeerHashClient peers, TimeSpan timeout, ILogger log, CancellationToken cancellationToken)
    {
        if (!peers.HasPeers)
            return null;
        string self = MemberIds.ToText(member.MemberId);
        CorruptionLog.StartingInitialCheck(log, self, timeout);
        KvError error = member.Store.Kv.HashKv(0, out KeyValueHash own);
        Invariant.Require(error == KvError.None);

        // The start has just verified this member's file. A peer that is still reading its own gives no hash.
        HashSource source = peers.IsStoreSmall ? HashSource.File : HashSource.Memory;
        HashComparison comparison = await peers.CompareAsync(own, source, isPatient: false, cancellationToken);
        foreach (HashReply reply in comparison.Replies)
            Tell(self, own, reply, log);
        if (!comparison.Vote.HasDifference)
            CorruptionLog.PassedInitialCheck(log, self);
        return comparison;
    }

    private static void Tell(string self, KeyValueHash own, HashReply reply, ILogger log)
    {
        string member = MemberIds.ToText(reply.Member);
        if (reply.Hash is not { } peer)
        {
            if (reply.Error == CorruptionTexts.Future)
                CorruptionLog.SlowPeer(log, self, own.Revision, own.CompactRevision, own.Hash, member, reply.Urls);
            else if (reply.Error == CorruptionTexts.Compacted)
                CorruptionLog.LocalIsBehind(log, self, own.Revision, own.CompactRevision, own.Hash, member, reply.Urls);
        }
        else if (peer.Hash != own.Hash && peer.CompactRevision != own.CompactRevision)
        {
            CorruptionLog.OtherCompaction(
                log, self, own.Revision, own.CompactRevision, member, reply.Urls, peer.CompactRevision);
        }
        else if (HashComparison.Comparable(own, peer) is { } hash && hash != own.Hash)
        {
            CorruptionLog.OtherHash(log, self, own.Revision, own.CompactRevision, own.Hash, member, reply.Urls, hash);
        }
    }
}
