using Kv.Peers;
using Kv.Store;

namespace Kv.Server.Corruption;

/// <summary>etcd's rules for detecting corrupt members from their key hashes. Two hashes at the same revision are
/// comparable only if they have the same compact revision.</summary>
internal static class CorruptionRules
{
    /// <summary>Whether the two hashes are comparable and different.</summary>
    public static bool Differ(KeyValueHash own, PeerHash peer) =>
        own.CompactRevision == peer.CompactRevision && own.Hash != peer.Hash;

    /// <summary>Evaluates the leader's periodic check at its current revision. Writes continue during the check.
    /// </summary>
    /// <param name="before">The leader's hash at the revision requested from the peers.</param>
    /// <param name="after">The leader's hash after a later linearizable read. No healthy peer's reply can be ahead of
    /// it.</param>
    public static IEnumerable<PeriodicFinding> CompareCurrent(
        ulong self, KeyValueHash before, KeyValueHash after, IEnumerable<HashReply> replies)
    {
        bool isSameAgain = before.Revision == after.Revision && before.CompactRevision == after.CompactRevision;
        if (isSameAgain && before.Hash != after.Hash)
            yield return new PeriodicFinding(self, PeriodicFault.OwnHash, default);

        foreach (HashReply reply in replies)
        {
            if (reply.Hash is not { } peer)
                continue;
            if (peer.CurrentRevision > after.Revision)
                yield return new PeriodicFinding(reply.Member, PeriodicFault.AheadOfLeader, peer);
            if (peer.CompactRevision > after.CompactRevision)
                yield return new PeriodicFinding(reply.Member, PeriodicFault.CompactedBeyondLeader, peer);
            if (Differ(before, peer))
                yield return new PeriodicFinding(reply.Member, PeriodicFault.Hash, peer);
        }
    }

    /// <summary>Compares the hashes that the members computed during a compaction. A member that differs from the
    /// majority is corrupt. Without a majority, the corrupt member cannot be identified.</summary>
    public static CompactionVerdict CompareCompaction(ulong self, KeyValueHash own, IReadOnlyList<HashReply> replies)
    {
        HashReply[] comparable =
        [
            .. replies.Where(reply => reply.Hash is { } peer && peer.CompactRevision == own.CompactRevision),
        ];
        var groups = comparable.GroupBy(reply => reply.Hash!.Value.Hash, reply => reply.Member)
            .ToDictionary(group => group.Key, group => group.ToList());
        if (!groups.TryAdd(own.Hash, [self]))
            groups[own.Hash].Add(self);

        int quorum = ((replies.Count + 1) / 2) + 1;
        uint? majority = groups.Where(group => group.Value.Count >= quorum).Select(group => (uint?)group.Key)
            .SingleOrDefault();
        return new CompactionVerdict(
            comparable.Length,
            IsComplete: comparable.Length == replies.Count,
            HasMajority: majority is not null,
            groups.Count == 1
                ? []
                : [.. groups.Where(group => group.Key != majority).Select(group =>
                    new HashGroup(group.Key, group.Value))]);
    }
}

/// <summary>The kinds of mismatch that the periodic check can find.</summary>
internal enum PeriodicFault
{
    OwnHash,
    AheadOfLeader,
    CompactedBeyondLeader,
    Hash,
}

/// <summary>A member that failed the periodic check, with the hash it returned.</summary>
internal readonly record struct PeriodicFinding(ulong Member, PeriodicFault Fault, PeerHash Peer);

/// <summary>Members whose keys have the same hash.</summary>
internal sealed record HashGroup(uint Hash, IReadOnlyList<ulong> Members);

/// <summary>The result of comparing the hashes of one compaction.</summary>
/// <param name="PeersChecked">The number of peers with a comparable hash.</param>
/// <param name="IsComplete">Whether every peer had a comparable hash.</param>
/// <param name="HasMajority">Whether more than half of all members have the same hash.</param>
/// <param name="Differing">The groups outside the majority; empty if all hashes match.</param>
internal sealed record CompactionVerdict(
    int PeersChecked, bool IsComplete, bool HasMajority, IReadOnlyList<HashGroup> Differing)
{
    // etcd uses member ID 0 when the corrupt member cannot be identified.
    private const ulong UnknownMember = 0;

    /// <summary>The members for which to raise the CORRUPT alarm.</summary>
    public IEnumerable<ulong> Alarmed => Differing.Count == 0 ? []
        : HasMajority ? Differing.SelectMany(group => group.Members)
        : [UnknownMember];

    /// <summary>Whether the result is conclusive, so older compactions need not be checked.</summary>
    public bool IsFinal => IsComplete || Differing.Count > 0;
}
