using Kv.Peers;
using Kv.Replication;
using Kv.Store;

namespace Kv.Server.Corruption;

/// <summary>One comparison of this member's hash with its peers'.</summary>
internal sealed record HashComparison(KeyValueHash Own, IReadOnlyList<HashReply> Replies, HashVote Vote)
{
    public int PeersCompared => Vote.Compared.Count() - 1;

    /// <summary>Whether a compaction came between this member's hash and a peer's.</summary>
    public bool HasMetCompaction => Replies.Any(reply => reply.Hash is { } peer
        ? peer.CompactRevision != Own.CompactRevision
        : reply.Error == CorruptionTexts.Compacted);

    /// <summary>The revision to request from a peer, so that its hash is comparable. If the own hash is at the
    /// compacted revision, this is 0 (the current one): a peer that is asked for that revision may return the hash that
    /// it computed during the compaction.</summary>
    public static long RevisionToAsk(KeyValueHash own) => own.Revision == own.CompactRevision ? 0 : own.Revision;

    /// <summary>Two hashes are comparable only if they cover the same revisions.</summary>
    public static uint? Comparable(KeyValueHash own, PeerHash? peer) =>
        peer is { } hash && hash.CompactRevision == own.CompactRevision
        && (RevisionToAsk(own) > 0
            || (hash.HashRevision > 0 ? hash.HashRevision : hash.CurrentRevision) == own.Revision)
            ? hash.Hash
            : null;
}
