using Kv.Peers;
using Kv.Replication;
using Kv.Server.Corruption;
using Kv.Store;

namespace Kv.Node.Tests.Corruption;

/// <summary>Each word is a member's hash, from member 1 on. ? is no answer, * marks a copy, and - a learner.</summary>
public sealed class HashVoteTests
{
    [Theory]
    [InlineData("a a a", "")]
    [InlineData("a a b", "3")]
    [InlineData("a b b", "1")]
    [InlineData("a b c", "")]
    [InlineData("a b", "")]
    [InlineData("a b ?", "")]
    [InlineData("a a b b", "")]
    [InlineData("a a b ?", "")]
    [InlineData("a a a b c", "4 5")]
    [InlineData("a a a b ?", "4")]
    [InlineData("a a* b", "")]
    [InlineData("a a b*", "3")]
    [InlineData("a a a* b b", "")]
    [InlineData("a a- b", "")]
    [InlineData("a a b-", "3")]
    [InlineData("a b-", "")]
    public void Only_a_majority_of_independent_voters_blames_a_member(string hashes, string blamed) =>
        Assert.Equal(blamed, string.Join(' ', Parse(hashes).Outvoted.Select(member => member.Member)));

    [Theory]
    [InlineData("a a a", true)]
    [InlineData("a", true)]
    [InlineData("a a ?", false)]
    [InlineData("a a ?-", false)]
    [InlineData("a a b", false)]
    public void A_comparison_passes_only_if_every_member_takes_part(string hashes, bool isPassed) =>
        Assert.Equal(isPassed, Parse(hashes).IsPassed);

    [Theory]
    [InlineData("a* a a", true)]
    [InlineData("a* a* a*", true)]
    [InlineData("a* a ?", false)]
    [InlineData("a* a b", false)]
    [InlineData("a* b b", false)]
    [InlineData("a* a a a ?", true)]
    [InlineData("?* a a", false)]
    public void A_copy_counts_once_the_majority_or_every_voter_has_its_hash(string hashes, bool isConfirmed) =>
        Assert.Equal(isConfirmed, Parse(hashes).Confirms(1));

    [Theory]
    [InlineData("a*- a", true)]
    [InlineData("a*- a a", true)]
    [InlineData("a*- a a* ?", true)]
    [InlineData("a*- a a b", true)]
    [InlineData("a*- a ?", false)]
    [InlineData("a*- a b", false)]
    [InlineData("a*- a a* b", false)]
    [InlineData("a*- a b b", false)]
    [InlineData("?- a a", false)]
    public void A_learner_needs_a_voter_that_did_not_supply_its_file(string hashes, bool isAdmitted) =>
        Assert.Equal(isAdmitted, Parse(hashes).Admits(1));

    [Theory]
    [InlineData(10, 10, 20, true)]
    [InlineData(10, 9, 20, false)]
    [InlineData(20, 20, 20, true)]
    [InlineData(20, 20, 21, false)] // asked for its current revision, which is a later one
    public void Only_hashes_of_one_history_are_compared(long own, long compacted, long revision, bool isCompared) =>
        Assert.Equal(
            isCompared ? 7u : (uint?)null,
            HashComparison.Comparable(new KeyValueHash(1, own, Revision: 20), new PeerHash(revision, 7, compacted, 0)));

    private static HashVote Parse(string hashes) => new([
        .. hashes.Split(' ').Select((word, index) => new MemberHash(
            (ulong)index + 1, IsVoter: !word.Contains('-'), word[0] == '?' ? null : word[0], word.Contains('*'))),
    ]);
}
