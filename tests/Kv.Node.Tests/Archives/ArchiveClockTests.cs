using Kv.Backup;
using Kv.Primitives;
using Kv.Raft;

namespace Kv.Node.Tests.Archives;

/// <summary>Tests which clock dates a write, and what a wrong one costs.</summary>
public sealed class ArchiveClockTests
{
    private const int Year = 365 * 86_400;

    [Theory]
    [InlineData(-5, 0)]
    [InlineData(0, -5)]
    [InlineData(Year, 0)]
    [InlineData(-Year, 0)]
    public async Task A_wrong_clock_is_reported_and_lets_no_later_write_in(int archiver, int member)
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.ArchiverClock.Shift = TimeSpan.FromSeconds(archiver);
        world.Cluster.ClockShifts[1] = TimeSpan.FromSeconds(member);
        await world.CatchUpAsync();
        world.Cluster.Pass(6);

        RestorePoint point = await RestoreBetweenWritesAsync(world);

        Assert.Contains("another clock was", point.Warning, StringComparison.Ordinal);
        Assert.Matches("but the archiver is .* (ahead of|behind) it", world.ClockProblem);
    }

    [Theory]
    [InlineData(true, false, 1)]
    [InlineData(true, true, 2)]
    [InlineData(false, true, 2)]
    public async Task A_clock_that_was_a_year_ahead_deletes_nothing_and_leaves_times_working(
        bool archiver, bool member, int timelines)
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Options =
            world.Options with { KeepFor = TimeSpan.FromMinutes(4), BaseInterval = TimeSpan.FromSeconds(20) };
        await world.CatchUpAsync();
        world.ArchiverClock.Shift = world.StoreClock.Shift = TimeSpan.FromSeconds(archiver ? Year : 0);
        world.Cluster.ClockShifts[1] = TimeSpan.FromSeconds(member ? Year : 0);
        for (int round = 0; round < 10; round++)
        {
            world.Cluster.Put("k");
            await world.CatchUpAsync();
        }

        world.ArchiverClock.Shift = world.StoreClock.Shift = world.Cluster.ClockShifts[1] = default;
        await world.CatchUpAsync();

        await RestoreBetweenWritesAsync(world);
        Assert.Equal((timelines, null), (world.Progress!.Timeline.Number, world.ClockProblem));
        Assert.Equal(1, (await world.RestoreAsync(new RestoreTarget { Revision = 1 })).Revision);
        await Assert.ThrowsAsync<CommandFailedException>(
            () => world.RestoreAsync(new() { Time = world.Now.AddHours(1) }));
    }

    [Fact]
    public async Task The_clock_of_the_followed_member_counts_once_it_is_known_to_lead()
    {
        await using var world = new ArchiveWorld();
        ArchivedCluster cluster = world.Cluster;
        cluster.ClockShifts[1] = cluster.ClockShifts[2] = cluster.ClockShifts[3] = TimeSpan.FromSeconds(Year);
        await world.CatchUpAsync();
        await world.KillAsync();

        // The member that answers first has no quorum, as a leader that is cut off.
        NodeId first = cluster.Stepped.Followers.First().Id;
        foreach (var other in cluster.Stepped.Members)
            cluster.Stepped.Network.Cut(first, other.Id);
        cluster.Stepped.Tick(25);
        cluster.Prefers = member => member.MemberId == first.Value;
        await world.StepAsync();
        cluster.Prefers = member => member.IsLeader;
        cluster.Stepped.Network.Heal();
        cluster.ClockShifts.Clear();
        await world.CatchUpAsync();
        await world.CatchUpAsync();

        await RestoreBetweenWritesAsync(world);
        Assert.Equal(2, world.Progress!.Timeline.Number);
    }

    [Fact]
    public async Task The_times_survive_in_the_members_that_have_not_restarted()
    {
        await using var world = new ArchiveWorld();
        await world.CatchUpAsync();
        await world.KillAsync();
        (DateTime time, long revision) = WriteAround(world);
        ulong leader = world.Cluster.Leader!.Id.Value;
        for (int restart = 0; restart < 2; restart++)
        {
            // The second leader knows the times, and so may the third.
            world.Cluster.Stepped.Kill(leader);
            world.Cluster.Stepped.Start(leader);
            world.Cluster.Stepped.Elect();
            leader = world.Cluster.Leader!.Id.Value;
        }

        world.Cluster.Prefers = member => !member.Marks.Any(mark => mark.Revision < revision);
        await world.CatchUpAsync();

        Assert.Equal(revision, (await world.RestoreAsync(new RestoreTarget { Time = time })).Revision);
    }

    [Fact]
    public async Task A_follower_whose_clock_was_corrected_dates_no_write()
    {
        await using var world = new ArchiveWorld();
        await world.CatchUpAsync();
        await world.KillAsync();
        world.Cluster.ClockShifts[world.Cluster.Stepped.Followers.First().Id.Value] = TimeSpan.FromSeconds(-60);
        (DateTime time, long revision) = WriteAround(world);
        world.Cluster.ClockShifts.Clear();
        await world.CatchUpAsync();

        Assert.Equal(revision, (await world.RestoreAsync(new RestoreTarget { Time = time })).Revision);
    }

    [Fact]
    public async Task A_clock_that_was_briefly_far_behind_overrules_no_history_and_drops_no_log()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        (DateTime time, long revision) = WriteAround(world);
        await world.CatchUpAsync();
        world.Cluster.Put("unread");

        foreach (int shift in new[] { -Year, 0 })
        {
            world.ArchiverClock.Shift = world.Cluster.ClockShifts[1] = TimeSpan.FromSeconds(shift);
            await world.CatchUpAsync();
            world.Cluster.Put("k");
            await world.CatchUpAsync();
            Assert.Equal(revision, (await world.RestoreAsync(new RestoreTarget { Time = time })).Revision);
        }

        Assert.Equal(revision + 2, (await world.RestoreAsync(new RestoreTarget { Timeline = 1 })).Revision);
    }

    [Fact]
    public async Task A_time_in_a_short_hole_is_refused()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        await world.KillAsync();
        (DateTime time, _) = WriteAround(world);
        world.Cluster.Stepped.Kill(1);
        world.Cluster.Stepped.Start(1);
        await world.CatchUpAsync();

        var refusal = await Assert.ThrowsAsync<CommandFailedException>(() => world.RestoreAsync(new() { Time = time }));

        Assert.StartsWith("the archive does not know when", refusal.Message, StringComparison.Ordinal);
    }

    /// <returns>A time one second after a write and three before the next, and its revision.</returns>
    private static (DateTime Time, long Revision) WriteAround(ArchiveWorld world)
    {
        world.Cluster.Put("good");
        world.Cluster.Pass(2);
        world.Cluster.Put("good");
        world.Cluster.Pass(1);
        (DateTime, long) moment = (world.Now, world.Cluster.Revision);
        world.Cluster.Pass(3);
        world.Cluster.Put("bad");
        world.Cluster.Pass(4);
        return moment;
    }

    private static async Task<RestorePoint> RestoreBetweenWritesAsync(ArchiveWorld world)
    {
        (DateTime time, long revision) = WriteAround(world);
        await world.CatchUpAsync();
        RestorePoint point = await world.RestoreAsync(new RestoreTarget { Time = time });
        Assert.Equal(revision, point.Revision);
        return point;
    }
}
