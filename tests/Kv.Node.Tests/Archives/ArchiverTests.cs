using Kv.Backup;
using Kv.Files.Log;
using Kv.Node.Tests.Replication;
using Kv.Primitives;
using Kv.Raft;
using Kv.Replication;

namespace Kv.Node.Tests.Archives;

/// <summary>Tests when a timeline goes on, when a new one begins, and what retention deletes.</summary>
public sealed class ArchiverTests
{
    // Five times what a member keeps by itself.
    private const int OutagePuts = 130;
    private const int ValueBytes = 5000;

    [Fact]
    public async Task One_timeline_outlasts_an_outage_with_restarts_new_leaders_and_a_replacement()
    {
        await using var world = new ArchiveWorld();
        ArchivedCluster cluster = world.Cluster;
        await world.CatchUpAsync();
        await world.KillAsync();

        foreach (ulong id in new ulong[] { 1, 2, 3 })
        {
            cluster.Stepped.Kill(id);
            cluster.Stepped.Start(id);
            cluster.Stepped.Elect();
            Write(cluster, OutagePuts / 3);
        }

        cluster.Replace(cluster.Leader!.Id.Value);
        await world.CatchUpAsync();
        Write(cluster, 25);

        TimelineWindow window = Assert.Single((await world.OpenAsync()).Windows);
        Assert.Equal((1, 1 + (OutagePuts / 3 * 3)), (window.From.Revision, window.Until.Revision));
        await world.CatchUpAsync();
        await world.KeepUpAsync();
        Write(cluster, 25);
        Assert.InRange(CountSegments(cluster), 2, 4);
    }

    [Theory]
    [InlineData(11)]
    [InlineData(70)]
    public async Task A_destination_that_is_slower_than_the_interval_gets_the_backlog_in_one_segment(int seconds)
    {
        await using var world = new ArchiveWorld();
        world.Options = world.Options with { SegmentBytes = 1 << 20 };
        await world.CatchUpAsync();
        long before = world.Progress!.End.Segment;
        world.Store.Asked = (verb, _) => world.Cluster.Pass(verb == "created" ? seconds : 0);
        Write(world.Cluster, 40);
        world.Cluster.Pass(10);

        await world.CatchUpAsync();

        Assert.Equal(before + 2, world.Progress.End.Segment);
    }

    [Fact]
    public async Task A_second_archiver_has_written_only_once_a_segment_is_its_own()
    {
        await using var world = new ArchiveWorld();
        await world.CatchUpAsync();
        world.Cluster.Stepped.Put(world.Cluster.Leader!, "first", "v");
        world.Store.Asked = (verb, _) =>
        {
            if (verb == "create")
                throw new IOException("access denied");
        };
        await world.StepAsync(archiver: 1);
        Assert.False(world.HasWritten(archiver: 1));

        world.Store.Asked = null;
        await world.CatchUpAsync();
        await world.StepAsync(archiver: 1, steps: 1);
        Assert.False(world.HasWritten(archiver: 1));

        // No interval passes.
        world.Cluster.Stepped.Put(world.Cluster.Leader!, "second", "v");
        await world.StepAsync(archiver: 1);
        Assert.True(world.HasWritten(archiver: 1), world.Story);
    }

    [Fact]
    public async Task The_last_write_has_all_that_was_read_even_if_another_archiver_has_taken_its_name()
    {
        await using var world = new ArchiveWorld();
        await world.CatchUpAsync();
        await world.FlushAsync();
        long before = world.Progress!.End.Segment;
        world.Cluster.Stepped.Put(world.Cluster.Leader!, "first", "v");
        await world.StepAsync(archiver: 1);
        await world.FlushAsync(archiver: 1);
        world.Cluster.Stepped.Put(world.Cluster.Leader!, "second", "v");
        await world.StepAsync();
        Assert.Equal(before, world.Progress.End.Segment);
        long stored = (await world.RestoreAsync(new RestoreTarget())).Revision;

        await world.FlushAsync();

        Assert.Equal(stored + 1, (await world.RestoreAsync(new RestoreTarget())).Revision);
    }

    [Fact]
    public async Task The_error_for_a_damaged_end_names_a_target_that_restores()
    {
        await using var world = new ArchiveWorld();
        await world.CatchUpAsync();
        await world.RestoreInPlaceAsync(new RestoreTarget());
        await world.CatchUpAsync();
        Write(world.Cluster, 3);
        await world.CatchUpAsync();
        string next = world.Folder.SegmentKey(world.Progress!.Timeline.Id, world.Progress.End.Segment + 1);
        await world.Store.CreateAsync(next, StoredObject.NoMetadata, Stream.Null, CancellationToken.None);
        long last = world.Cluster.Revision;

        var fault = await Assert.ThrowsAsync<CommandFailedException>(() => world.RestoreAsync(new RestoreTarget()));

        Assert.Contains($"name timeline 2 and revision {last};", fault.Message, StringComparison.Ordinal);
        Assert.Equal(last, (await world.RestoreAsync(new RestoreTarget { Timeline = 2, Revision = last })).Revision);
    }

    [Fact]
    public async Task The_warning_of_a_restore_counts_the_entries_after_the_last_mark()
    {
        await using var world = new ArchiveWorld();
        await world.CatchUpAsync();
        world.Cluster.Pass(10);
        world.Cluster.Stepped.Put(world.Cluster.Leader!, "unmarked", "v");
        await world.StepAsync();

        RestorePoint point = await world.RestoreAsync(new RestoreTarget());

        Assert.True(point.Revision > world.Progress!.End.Mark.Revision);
        Assert.Contains($"ends at revision {point.Revision} ", point.Warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Past_the_limit_members_drop_their_log_and_the_archive_records_a_gap()
    {
        await using var world = new ArchiveWorld();
        world.Cluster.HeldBytes = 2 * SteppedMember.LogOptions.SegmentBytes;
        await world.CatchUpAsync();

        world.Store.Asked = (_, _) => throw new IOException("down");
        for (int put = 0; put < OutagePuts * 2; put++)
        {
            world.Cluster.Put("k", ValueBytes);
            await world.StepAsync();
        }

        Assert.InRange(CountSegments(world.Cluster), 4, 6);
        world.Store.Asked = null;
        await world.CatchUpAsync();

        Assert.Equal((2, 1, TimelineCause.Gap), Describe(world.Progress!.Timeline));
        Assert.NotNull(ArchiveStatus.Of(world.Progress).GapEnded);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(30)]
    public async Task A_quorum_recovery_begins_a_timeline_however_much_the_survivor_lacks(int lacking)
    {
        await using var world = new ArchiveWorld();
        await world.CatchUpAsync();
        ulong survivor = world.Cluster.Stepped.Followers.First().Id.Value;
        world.Cluster.Stepped.Kill(survivor);
        Write(world.Cluster, lacking);
        await world.CatchUpAsync();
        long before = world.Cluster.Revision;

        world.Cluster.Force(survivor);
        Write(world.Cluster, 3);
        await world.CatchUpAsync();

        Assert.Equal((2, 1, TimelineCause.QuorumRecovery), Describe(world.Progress!.Timeline));
        Assert.Equal(before, (await world.RestoreAsync(new RestoreTarget { Timeline = 1 })).Revision);
        Assert.Equal(4, (await world.RestoreAsync(new RestoreTarget())).Revision);
    }

    [Fact]
    public async Task Entries_that_were_overwritten_are_not_archived()
    {
        await using var world = new ArchiveWorld();
        SteppedCluster stepped = world.Cluster.Stepped;
        await world.CatchUpAsync();
        await world.KillAsync();
        SteppedMember old = stepped.Leader;
        foreach (SteppedMember other in stepped.Followers)
            stepped.Network.Cut(old.Id, other.Id);
        Write(world.Cluster, 3);
        stepped.Until(() => world.Cluster.Leader is { } leader && leader != old, "another leads");
        world.Cluster.Put("kept");
        stepped.Network.Heal();
        stepped.AssertEqual();

        world.Cluster.Unreachable.UnionWith(stepped.Members.Where(each => each != old).Select(each => each.Id.Value));
        await world.CatchUpAsync();

        RestorePoint point = await world.RestoreAsync(new RestoreTarget());
        Assert.Equal((1, 1, old.Hash().Hash), (point.Timeline, point.Keys, point.Hash));
    }

    [Fact]
    public void A_member_does_not_feed_the_entries_that_a_snapshot_has_replaced()
    {
        using var cluster = new ArchivedCluster();
        SteppedCluster stepped = cluster.Stepped;
        SteppedMember old = stepped.Leader;
        ulong first = old.View.Applied + 1;
        foreach (SteppedMember other in stepped.Followers)
            stepped.Network.Cut(old.Id, other.Id);
        cluster.Put("lost");
        stepped.Until(() => cluster.Leader is { } leader && leader != old, "another leads");
        stepped.Tick(30);
        Write(cluster, 60);
        stepped.Network.Heal();
        stepped.AssertEqual();
        cluster.Put("later");

        var cursor = new LogFeedCursor(stepped.Disk(old.Id.Value), SteppedMember.Files, first, new TimeMarks());
        Kvoperator.LogBatch batch = cursor.Read(new EntryId(old.Store.Backend.Term, old.View.Applied));

        Assert.Equal((1, true, 0), (stepped.Network.SnapshotsSent, batch.IsMissing, batch.Entries.Length));
    }

    [Fact]
    public async Task Retention_keeps_the_whole_window_and_little_more()
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Options =
            world.Options with { KeepFor = TimeSpan.FromMinutes(4), BaseInterval = TimeSpan.FromMinutes(1) };
        await world.CatchUpAsync();
        DateTime began = world.Now;

        while (world.Now < began.AddMinutes(15))
        {
            world.Cluster.Put("k");
            await world.CatchUpAsync();
            DateTime start = new[] { began, world.Now.AddMinutes(-4) }.Max();
            Assert.InRange(world.Progress!.Bases[0].Time, began.AddMinutes(-1), start);
        }

        await world.RestoreAsync(new RestoreTarget { Time = world.Now.AddMinutes(-4) });
        Assert.InRange(world.Store.Keys.Count(key => key.EndsWith(".base", StringComparison.Ordinal)), 4, 7);
        Assert.InRange(world.Store.Keys.Count(key => key.EndsWith(".log", StringComparison.Ordinal)), 20, 45);
    }

    [Theory]
    [InlineData("demo", 1)]
    [InlineData("another", 2)]
    public async Task Retention_deletes_an_ended_timeline_only_if_the_cluster_continues_it(string owner, int left)
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        await world.KillAsync();
        await world.RestoreInPlaceAsync(new RestoreTarget());
        world.Options = world.Options with { KeepFor = TimeSpan.FromMinutes(1), Owner = owner };
        await world.CatchUpAsync();
        Assert.Equal(2, (await world.OpenAsync()).Windows.Count);

        for (int round = 0; round < 12; round++)
        {
            world.Cluster.Put("k");
            await world.CatchUpAsync();
        }

        Assert.Equal(left, (await world.OpenAsync()).Windows.Count);
        Assert.Equal(left == 2, world.Store.Keys.Any(key => key.Contains("00000001-", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_damaged_end_does_not_stop_the_archiver()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        world.Cluster.Put("k");
        await world.CatchUpAsync();
        await world.KillAsync();
        string last = world.Store.Keys.Last(key => key.EndsWith(".log", StringComparison.Ordinal));
        world.Store[last] = world.Store[last][..^1];

        await world.CatchUpAsync();

        Assert.Equal((2, 1, TimelineCause.Damage), Describe(world.Progress!.Timeline));
    }

    [Theory]
    [InlineData(long.MaxValue / 2, 11)]
    [InlineData(-3 * 65_536, 8)]
    [InlineData(-100 * 65_536, 2)]
    public void A_hold_gives_way_when_the_disk_gets_full(long room, int kept)
    {
        using var disk = new Testing.SimulatedDisk(new Random(1));
        using var log = LogWriter.Create(disk, "/wal", new LogMetadata(1, 1), SteppedMember.LogOptions);
        for (ulong index = 1; index <= 10; index++)
        {
            log.AppendEntry(0, 1, index, new byte[70_000]);
            log.Sync();
        }

        log.ReleaseTo(10);

        Assert.Equal(11 - kept, log.Purge(keep: 2, new HeldLog(1, 1 << 30, room)));
    }

    [Fact]
    public void Marks_are_thinned_out_evenly_and_keep_the_ends_of_a_pause()
    {
        var marks = new TimeMarks(countMax: 100);
        for (int tick = 1; tick <= 10_000; tick++)
        {
            var mark = new TimeMark((ulong)(tick is > 3000 and < 6000 ? 3000 : tick), tick, tick * 100);
            marks.Add(mark, firstNeeded: 0, TimeSpan.FromMilliseconds(mark.Time));
        }

        IReadOnlyList<TimeMark> kept = marks.After(0, ulong.MaxValue, int.MaxValue);

        Assert.InRange(kept.Count, 20, 100);
        Assert.Equal([300_000, 599_900], kept.Where(each => each.Index == 3000).Select(each => each.Time));
        Assert.All(
            kept.Zip(kept.Skip(1)).Where(pair => pair.First.Index != pair.Second.Index),
            pair => Assert.InRange(pair.Second.Time - pair.First.Time, 100, 60_000));
    }

    private static (int, int?, TimelineCause) Describe(TimelineRecord timeline) =>
        (timeline.Number, timeline.Parent, timeline.Cause);

    private static int CountSegments(ArchivedCluster cluster) => cluster.Stepped.Disk(cluster.Leader!.Id.Value)
        .List(SteppedMember.Files.Log).Count(name => name.EndsWith(".wal", StringComparison.Ordinal));

    private static void Write(ArchivedCluster cluster, int count)
    {
        for (int put = 0; put < count; put++)
            cluster.Put("k", ValueBytes);
    }
}
