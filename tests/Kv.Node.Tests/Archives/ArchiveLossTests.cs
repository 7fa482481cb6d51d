using Etcdserverpb;
using Google.Protobuf;
using Kv.Backup;
using Kv.Primitives;

namespace Kv.Node.Tests.Archives;

/// <summary>Tests what lost files, lying listings and a lost cluster cost.</summary>
public sealed class ArchiveLossTests
{
    [Fact]
    public async Task A_base_that_is_dated_after_the_last_mark_gives_no_range_that_runs_backwards()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        ArchiveProgress progress = world.Progress!;
        BaseRecord late = progress.Bases[0] with { Time = world.Now.AddSeconds(5) };

        var status = ArchiveStatus.Of(progress with { Bases = [late] });
        var listed = TimelineStatus.Of(progress.Timeline, late, progress.End);

        Assert.Equal((status.Until, listed.Until), (status.From, listed.From));
    }

    [Fact]
    public async Task If_the_log_after_the_only_base_is_damaged_the_advised_revision_restores()
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Options = world.Options with { BaseInterval = TimeSpan.FromSeconds(25) };
        await WriteAsync(world, rounds: 1);
        string expired = world.Progress!.Bases[0].Name;
        world.Cluster.Pass(30);
        await world.StepAsync();
        world.Cluster.Put("k"); // The next base has this write, and the segments before it do not.
        await world.KeepUpAsync();
        await WriteAsync(world, rounds: 1);
        BaseRecord only = world.Progress.Bases[1];
        world.Store.Keys.Where(key => key.Contains(expired, StringComparison.Ordinal)).ToList()
            .ForEach(world.Store.Remove);
        for (long segment = only.Segment; segment <= world.Progress.End.Segment; segment++)
            world.Store[world.Folder.SegmentKey(only.Timeline, segment)][^1] ^= 1;

        var refusal = await Assert.ThrowsAsync<CommandFailedException>(() => world.RestoreAsync(new RestoreTarget()));
        Assert.Contains($"name timeline 1 and revision {only.Revision}", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(only.Revision, (await world.RestoreAsync(new() { Revision = only.Revision })).Revision);
    }

    [Fact]
    public async Task No_single_file_but_the_last_segments_keeps_the_latest_moment_from_being_restored()
    {
        await using ArchiveWorld world = await WithBasesAsync();
        BaseRecord newest = world.Progress!.Bases[^1];
        string needed = world.Folder.SegmentKey(newest.Timeline, newest.Segment + 1);
        bool IsNeeded(string key) =>
            key.EndsWith(".log", StringComparison.Ordinal) && string.CompareOrdinal(key, needed) >= 0;

        foreach (string key in world.Store.Keys.Where(key => !IsNeeded(key)).ToList())
        {
            byte[] file = world.Store[key];
            world.Store[key] = file[..(file.Length / 2)];
            Assert.Equal(world.Cluster.Revision, (await world.RestoreAsync(new RestoreTarget())).Revision);
            world.Store.Remove(key);
            RestorePoint point = await world.RestoreAsync(new RestoreTarget());
            world.Store[key] = file;

            Assert.Equal(world.Cluster.Revision, point.Revision);
            Assert.Equal(
                key.EndsWith($"{newest.Name}.base", StringComparison.Ordinal),
                point.Warning!.Contains("An older base was used", StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task The_moments_before_a_lost_segment_are_listed_and_restore()
    {
        await using ArchiveWorld world = await WithBasesAsync();
        int partsMax = 0;

        foreach (string key in world.Store.Keys.Where(key => key.EndsWith(".log", StringComparison.Ordinal)).ToList())
        {
            byte[] file = world.Store[key];
            world.Store.Remove(key);
            IReadOnlyList<TimelineWindow> parts =
                await (await world.OpenAsync()).Windows[0].SplitAsync(world.Folder, CancellationToken.None);
            foreach (long revision in parts.SelectMany(part => new[] { part.Whole[0].Revision, part.Until.Revision }))
                Assert.Equal(revision, (await world.RestoreAsync(new RestoreTarget { Revision = revision })).Revision);
            Assert.All(parts, part => Assert.True(part.WholeFrom <= part.Until.Time));
            world.Store[key] = file;
            partsMax = Math.Max(partsMax, parts.Count);
        }

        Assert.Equal(2, partsMax);
    }

    [Fact]
    public async Task A_segment_that_is_lost_in_a_burst_of_writes_gives_no_range_that_runs_backwards()
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Options = world.Options with { BaseInterval = TimeSpan.FromSeconds(25) };
        await WriteAsync(world, rounds: 1);
        world.Cluster.Pass(30);
        await world.StepAsync();
        await world.FlushAsync();

        // No time passes here, so the segment with the last write of the second base has no mark for it.
        PutAtOnce(bytes: 1);
        await world.KeepUpAsync();
        for (int write = 0; write < 3; write++)
            PutAtOnce(world.Options.SegmentBytes);
        long afterTheBase = world.Progress!.End.Segment + 2;
        await WriteAsync(world, rounds: 8);
        world.Store.Remove(world.Folder.SegmentKey(world.Progress.Timeline.Id, 1));
        world.Store.Remove(world.Folder.SegmentKey(world.Progress.Timeline.Id, afterTheBase));

        IReadOnlyList<TimelineWindow> parts =
            await (await world.OpenAsync()).Windows[0].SplitAsync(world.Folder, CancellationToken.None);

        Assert.NotEmpty(parts);
        Assert.All(parts, part => Assert.InRange(part.Whole[0].Revision, 1, part.Until.Revision));

        void PutAtOnce(int bytes)
        {
            var value = ByteString.CopyFrom(new byte[bytes]);
            var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = value };
            _ = world.Cluster.Leader!.Begin(new InternalRaftRequest { Put = put });
            world.Cluster.Stepped.Settle();
        }
    }

    [Fact]
    public async Task A_lost_segment_without_entries_costs_nothing()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        world.Cluster.Put("k");
        await world.CatchUpAsync();
        world.Cluster.Pass(70);
        DateTime time = world.Now.AddSeconds(-30);
        await world.CatchUpAsync();
        string idle = world.Store.Keys.Last(key => key.EndsWith(".log", StringComparison.Ordinal));
        world.Cluster.Put("k");
        await world.CatchUpAsync();

        world.Store.Remove(idle);

        Assert.Equal(3, (await world.RestoreAsync(new RestoreTarget())).Revision);
        Assert.Equal(2, (await world.RestoreAsync(new RestoreTarget { Time = time })).Revision);
    }

    [Fact]
    public async Task The_status_follows_a_lost_segment_and_a_new_base_mends_the_archive()
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Options = world.Options with { KeepFor = TimeSpan.FromMinutes(4) };
        await WriteAsync(world, rounds: 3);
        world.Store.Remove(world.Folder.SegmentKey(world.Progress!.Timeline.Id, 2));

        world.Cluster.Pass(60);
        await world.KeepUpAsync();
        var broken = ArchiveStatus.Of(world.Progress);
        await WriteAsync(world, rounds: 2);

        Assert.Equal((null, true), (broken.From, broken.UpkeepProblem is not null));
        Assert.Equal(4, ArchiveStatus.Of(world.Progress).FromRevision);
        Assert.Equal(6, (await world.RestoreAsync(new RestoreTarget())).Revision);
    }

    [Fact]
    public async Task An_emptied_folder_gets_a_base_within_minutes()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await WriteAsync(world, rounds: 1);

        world.Store.Keys.ToList().ForEach(world.Store.Remove);
        await WriteAsync(world, rounds: 8);

        Assert.Equal(10, (await world.RestoreAsync(new RestoreTarget())).Revision);
    }

    [Fact]
    public async Task A_listing_without_the_last_segments_does_not_end_the_log()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await WriteAsync(world, rounds: 12);

        world.Store.Listed = keys => keys.Take(6);

        Assert.Equal(13, (await world.RestoreAsync(new RestoreTarget())).Revision);
    }

    [Fact]
    public async Task A_deletion_in_a_gap_is_not_mistaken_for_an_earlier_one()
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Cluster.HeldBytes = 1;
        for (int round = 0; round < 2; round++)
        {
            await world.CatchUpAsync();
            await world.KillAsync();
            world.Cluster.Put("key");
            world.Cluster.Propose(new() { DeleteRange = new() { Key = ByteString.CopyFromUtf8("key") } });
        }

        for (int put = 0; put < 130; put++)
            world.Cluster.Put("k", 5000);
        await world.CatchUpAsync();

        var refusal = await Assert.ThrowsAsync<CommandFailedException>(
            () => world.RestoreAsync(new RestoreTarget { DeletedKey = "key"u8.ToArray() }));
        Assert.Contains("the gap before it may have the last one", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_store_that_answers_each_lookup_with_nonsense_is_named()
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Store.Asked = (verb, key) =>
        {
            if (verb == "find")
                world.Store[key] = "Hello"u8.ToArray();
        };

        var refusal = await Assert.ThrowsAsync<IOException>(world.OpenAsync);
        Assert.EndsWith("any proxy", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Folders_in_a_listing_are_not_foreign_files()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await WriteAsync(world, rounds: 1);
        string id = world.Progress!.Timeline.Id;
        foreach (string folder in new[] { "timelines", id, $"{id}/log", $"{id}/bases", $"{id}/log/" })
            world.Store[$"a/{folder}"] = [];
        Assert.Null((await world.OpenAsync()).Contents.Stray);

        world.Store["a/notes"] = [];
        Assert.Equal("a/notes", (await world.OpenAsync()).Contents.Stray);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(40)]
    public async Task A_cluster_that_comes_back_empty_never_replaces_the_lost_one(int writes)
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Options =
            world.Options with { KeepFor = TimeSpan.FromSeconds(20), BaseInterval = TimeSpan.FromSeconds(10) };
        await WriteAsync(world, rounds: 3);

        world.Cluster.StartEmpty(seed: 2);
        for (int put = 0; put < writes; put++)
            world.Cluster.Put("other");
        await WriteAsync(world, rounds: 12);

        Assert.Equal(TimelineCause.NewCluster, world.Progress!.Timeline.Cause);
        Assert.NotNull(ArchiveStatus.Of(world.Progress).GapEnded);
        Assert.Equal(4, (await world.RestoreAsync(new RestoreTarget { Timeline = 1 })).Revision);
        var refusal = await Assert.ThrowsAsync<CommandFailedException>(() => world.RestoreAsync(new RestoreTarget()));
        Assert.Contains("has come back without its data", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>The new log is longer than the lost one, and its beginning is gone, so only the founding tells the two
    /// clusters apart.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Retention_keeps_a_lost_cluster_whose_successor_has_outgrown_it_with_the_same_ID(bool isLost)
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Options =
            world.Options with { KeepFor = TimeSpan.FromSeconds(20), BaseInterval = TimeSpan.FromSeconds(10) };
        await WriteAsync(world, rounds: 3);
        await world.KillAsync();

        if (isLost)
            world.Cluster.StartEmpty(seed: 2);
        world.Cluster.HeldBytes = 0;
        await world.Cluster.HoldAsync(0, wantsMarks: false, TestContext.Current.CancellationToken);
        for (int put = 0; put < 400; put++)
            world.Cluster.Put("other", bytes: 2000);
        world.Cluster.HeldBytes = 1 << 30;
        await WriteAsync(world, rounds: 12);

        Assert.Equal(isLost ? TimelineCause.NewCluster : TimelineCause.Gap, world.Progress!.Timeline.Cause);
        Assert.Equal(isLost, (await world.OpenAsync()).Windows.Any(each => each.Timeline.Number == 1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_a_confirmed_base_lets_retention_delete_an_older_one(bool areConfirmed)
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Options =
            world.Options with { KeepFor = TimeSpan.FromMinutes(1), BaseInterval = TimeSpan.FromSeconds(20) };
        await world.CatchUpAsync();
        string first = world.Progress!.Bases[0].Name;

        world.Cluster.ConfirmsSnapshots = areConfirmed;
        await WriteAsync(world, rounds: 4);
        Assert.Null(world.RetentionProblem);
        await WriteAsync(world, rounds: 26);

        Assert.Equal(!areConfirmed, world.Store.Keys.Any(key => key.Contains(first, StringComparison.Ordinal)));
        Assert.Equal(areConfirmed, world.RetentionProblem is null);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(".base")]
    [InlineData("02.log")]
    public async Task A_restore_uses_an_unconfirmed_base_only_if_the_confirmed_one_fails(string? damaged)
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Options = world.Options with { BaseInterval = TimeSpan.FromSeconds(20) };
        await world.CatchUpAsync();
        world.Cluster.ConfirmsSnapshots = false;
        await WriteAsync(world, rounds: 12);
        if (damaged is not null)
            world.Store[world.Store.Keys.First(key => key.EndsWith(damaged, StringComparison.Ordinal))][^1] ^= 1;

        RestorePoint point = await world.RestoreAsync(new RestoreTarget());

        Assert.Equal(world.Cluster.Revision, point.Revision);
        Assert.Equal(damaged is not null, point.Warning!.Contains("No member has confirmed", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Retention_keeps_what_precedes_a_base_that_does_not_read_back()
    {
        await using ArchiveWorld world = await WithBasesAsync(keepFor: TimeSpan.FromMinutes(3));
        BaseRecord[] bases = [.. world.Progress!.Bases];
        foreach (BaseRecord later in bases[1..])
            world.Store[world.Folder.BaseKey(later.Timeline, later.Name, ".base")][5000] ^= 1;
        long recorded = bases[^1].Watched;

        while (world.Progress.End.Watched < recorded + 180_000)
            await WriteAsync(world, rounds: 1);

        Assert.Contains(world.Log, line => line.Contains("is damaged, so retention keeps", StringComparison.Ordinal));
        Assert.Equal(bases[0], world.Progress.Bases[0]);
    }

    [Fact]
    public async Task A_timeline_whose_parent_was_hidden_from_a_listing_does_not_count_as_old()
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Options = world.Options with { KeepFor = TimeSpan.FromSeconds(80) };
        string LastSegment() => world.Folder.SegmentKey(world.Progress!.Timeline.Id, world.Progress.End.Segment);
        await WriteAsync(world, rounds: 1);
        world.Store[LastSegment()][0] ^= 1;
        await world.KillAsync();
        await WriteAsync(world, rounds: 1);
        world.Cluster.Pass(100);
        await world.StepAsync(steps: 8);
        string young = LastSegment();
        for (int round = 0; round < 2; round++)
        {
            string hidden = world.Folder.BaseKey(world.Progress!.Timeline.Id, "", "");
            world.Store.Listed = keys => keys.Where(key => !key.StartsWith(hidden, StringComparison.Ordinal));
            await world.KillAsync();
            await world.StepAsync(steps: 8);
        }

        world.Store.Listed = null;
        await world.KillAsync();
        await world.CatchUpAsync();

        Assert.Equal(4, world.Progress!.Timeline.Number);
        Assert.Contains(young, world.Store.Keys);
    }

    [Fact]
    public async Task Bases_are_taken_although_retention_is_always_due()
    {
        await using ArchiveWorld world = await WithBasesAsync(keepFor: TimeSpan.FromSeconds(3));

        Assert.True(world.Progress!.Bases[0].Revision > 2);
    }

    [Fact]
    public async Task New_recipients_get_a_base_at_once()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await WriteAsync(world, rounds: 1);
        await world.KillAsync();

        world.Options = world.Options with { Recipients = "age1new" };
        await WriteAsync(world, rounds: 4);

        Assert.Equal(["", "age1new"], world.Progress!.Bases.Select(each => each.Recipients));
    }

    [Fact]
    public async Task Recipients_that_are_taken_back_before_their_base_are_reported_and_followed_by_one()
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Options = world.Options with { Recipients = "age1right" };
        await WriteAsync(world, rounds: 1);
        await world.KillAsync();
        world.Options = world.Options with { Recipients = "age1wrong" };
        world.Cluster.Put("k");
        world.Cluster.Pass(5);
        await world.StepAsync(steps: 8);
        await world.KillAsync();

        world.Options = world.Options with { Recipients = "age1right" };
        await WriteAsync(world, rounds: 6);

        Assert.Equal(2, world.Progress!.Bases.Count);
        Assert.Equal(
            ["age1right", "age1wrong", "age1right"],
            new TimelineList(world.Folder).KeysWith(world.Progress)!.Select(each => Assert.Single(each.Recipients)));
    }

    [Fact]
    public async Task A_write_that_hangs_is_reported_and_repeated()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await WriteAsync(world, rounds: 1);
        string? delay = null;
        world.Store.Asked = (verb, _) =>
        {
            if (verb != "create")
                return;
            world.Store.Asked = null;
            world.Cluster.Pass(31);
            delay = world.Delay;
        };

        await WriteAsync(world, rounds: 1);

        Assert.Matches("has been writing .*log for more than 3 intervals", delay);
        Assert.Contains(world.Log, line => line.EndsWith("no answer within 20s", StringComparison.Ordinal));
    }

    private static async Task<ArchiveWorld> WithBasesAsync(TimeSpan? keepFor = null)
    {
        var world = new ArchiveWorld(founders: 1);
        world.Options = world.Options with
        {
            BaseInterval = TimeSpan.FromSeconds(25),
            KeepFor = keepFor ?? TimeSpan.FromDays(1),
        };
        await WriteAsync(world, rounds: 9);
        return world;
    }

    private static async Task WriteAsync(ArchiveWorld world, int rounds)
    {
        await world.CatchUpAsync();
        for (int round = 0; round < rounds; round++)
        {
            world.Cluster.Put("k");
            await world.CatchUpAsync();
        }
    }
}
