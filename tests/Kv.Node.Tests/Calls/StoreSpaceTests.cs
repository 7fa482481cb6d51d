using Kv.Server.Consensus;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests how much history a member deletes. The quota is 1000 bytes.</summary>
[Quick]
public sealed class StoreSpaceTests
{
    [Theory]
    [InlineData(0, 690, true, null)]
    [InlineData(0, 710, true, 110L)]
    [InlineData(0, 710, false, null)] // a follower leaves this to the leader
    [InlineData(0, 780, false, 180L)]
    [InlineData(800, 40, true, null)] // the history may take a quarter of the remaining room
    [InlineData(800, 50, true, 25L)]
    [InlineData(990, 9, true, null)] // too little to gain
    [InlineData(1000, 100, true, null)] // the store would still be full
    public void Only_as_much_history_goes_as_is_needed(long current, long history, bool isLeader, long? expected) =>
        Assert.Equal(expected, SpaceOf(current, history).FindQuotaGoal(waitingBytes: 0, isLeader)?.Amount);

    [Fact]
    public void A_waiting_write_starts_a_compaction_only_if_it_can_then_fit()
    {
        StoreSpace space = SpaceOf(current: 500, history: 150);

        Assert.True(space.FindQuotaGoal(waitingBytes: 250, isLeader: false) is { IsUrgent: true });
        Assert.Null(space.FindQuotaGoal(waitingBytes: 500, isLeader: true));
    }

    private static StoreSpace SpaceOf(long current, long history) =>
        new(QuotaBytes: 1000, current + history, new KeyUsage(Keys: 0, current, OldRevisions: 0, history));
}
