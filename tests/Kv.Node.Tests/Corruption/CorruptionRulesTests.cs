using Kv.Peers;
using Kv.Server.Corruption;
using Kv.Store;

namespace Kv.Node.Tests.Corruption;

/// <summary>Tests the conclusions drawn from members' hashes.</summary>
public sealed class CorruptionRulesTests
{
    private const ulong Self = 1;
    private const long Compacted = 10;
    private const long Revision = 20;

    private static readonly KeyValueHash Own = new(0xA, Compacted, Revision);

    [Theory]
    [InlineData(0xA, 10, false)]
    [InlineData(0xB, 10, true)]
    [InlineData(0xB, 9, false)] // different compact revision: not comparable
    [InlineData(0xB, 11, false)]
    public void Hashes_are_compared_only_at_the_same_compact_revision(uint hash, long compacted, bool differ) =>
        Assert.Equal(differ, CorruptionRules.Differ(Own, new PeerHash(Revision, hash, compacted, Revision)));

    /// <summary>Each letter is a member's hash, with the leader first. ? means no response, and ! means a different
    /// compact revision. An alarm for member 0 means that the corrupt member is unknown.</summary>
    [Theory]
    [InlineData("a a a", "", true, true)]
    [InlineData("a a b", "3", true, true)]
    [InlineData("a b b", "1", true, true)]
    [InlineData("a b c", "0", false, true)]
    [InlineData("a b", "0", false, true)]
    [InlineData("a a b b", "0", false, true)]
    [InlineData("a a a b c", "4 5", true, true)]
    [InlineData("a a a b b", "4 5", true, true)]
    [InlineData("a a ?", "", true, false)]
    [InlineData("a ? ?", "", false, false)]
    [InlineData("a b ?", "0", false, true)]
    [InlineData("a a b ?", "0", false, true)]
    [InlineData("a a a b ?", "4", true, true)]
    [InlineData("a a !", "", true, false)]
    [InlineData("a", "", true, true)]
    public void A_minority_hash_marks_a_member_corrupt(string hashes, string alarmed, bool hasMajority, bool isFinal)
    {
        string[] each = hashes.Split(' ');
        HashReply[] replies = [.. each.Skip(1).Select((hash, index) => Reply((ulong)index + 2, hash))];
        CompactionVerdict verdict = CorruptionRules.CompareCompaction(Self, Own, replies);

        Assert.Equal(alarmed, string.Join(' ', verdict.Alarmed.Order()));
        Assert.Equal(hasMajority, verdict.HasMajority);
        Assert.Equal(isFinal, verdict.IsFinal);
        Assert.Equal(each.Skip(1).Count(hash => hash is not ("?" or "!")), verdict.PeersChecked);
    }

    [Theory]
    [InlineData(20, 10, 0xA, "")]
    [InlineData(20, 10, 0xB, "Hash")]
    [InlineData(20, 9, 0xB, "")]
    [InlineData(25, 10, 0xA, "")] // between the leader's revisions before and after
    [InlineData(26, 10, 0xA, "AheadOfLeader")]
    [InlineData(20, 12, 0xB, "")] // both compacted during the check
    [InlineData(20, 13, 0xB, "CompactedBeyondLeader")]
    [InlineData(26, 13, 0xB, "AheadOfLeader CompactedBeyondLeader")]
    public void A_member_ahead_of_its_leader_is_reported(long current, long compacted, uint hash, string faults)
    {
        HashReply[] replies =
        [
            new(2, [], Hash: null, "no answer"),
            new(3, [], new PeerHash(current, hash, compacted, Revision)),
        ];
        var after = new KeyValueHash(0xC, CompactRevision: 12, Revision: 25);
        PeriodicFinding[] found = [.. CorruptionRules.CompareCurrent(Self, Own, after, replies)];

        Assert.Equal(faults, string.Join(' ', found.Select(finding => finding.Fault)));
        Assert.All(found, finding => Assert.Equal(3UL, finding.Member));
    }

    [Theory]
    [InlineData(0xB, 10, 20, true)]
    [InlineData(0xA, 10, 20, false)]
    [InlineData(0xB, 11, 20, false)]
    [InlineData(0xB, 10, 21, false)]
    public void A_leader_whose_hash_changes_at_the_same_revision_is_reported(
        uint hash, long compacted, long revision, bool isWrong)
    {
        PeriodicFinding[] found =
            [.. CorruptionRules.CompareCurrent(Self, Own, new KeyValueHash(hash, compacted, revision), [])];
        PeriodicFinding[] expected = isWrong ? [new PeriodicFinding(Self, PeriodicFault.OwnHash, default)] : [];
        Assert.Equal(expected, found);
    }

    private static HashReply Reply(ulong member, string hash) => hash switch
    {
        "?" => new HashReply(member, [], Hash: null, "no answer"),
        "!" => new HashReply(member, [], new PeerHash(Revision, 0xF, Compacted - 1, Revision)),
        _ => new HashReply(
            member, [], new PeerHash(Revision, Convert.ToUInt32(hash, fromBase: 16), Compacted, Revision)),
    };
}
