using Kv.Backup;

namespace Kv.Node.Tests.Archives;

/// <summary>Tests retention with its default window of seven days in a bucket that locks files.</summary>
public sealed class LockedBucketTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true, 365)] // Google, and S3 with the right to see locks
    [InlineData(false, 90)] // Azure's policy for a container, and S3 without that right
    public async Task With_a_lock_of_30_days_the_files_level_off_and_the_last_week_restores(bool revealsEnd, int days)
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Store.Locks = LockFor(world, days: 30, revealsEnd);
        List<(DateTime Time, long Revision)> moments = [];
        List<int> fileCounts = [];

        for (int day = 0; day < days; day++)
        {
            moments.AddRange(await LiveAsync(world, days: 1));
            fileCounts.Add(world.Store.Keys.Count());
            Assert.Null(world.RetentionStall);
            Assert.Null(world.RetentionProblem);
        }

        Assert.All(fileCounts[40..], count => Assert.InRange(count, fileCounts[25], fileCounts[29] * 1.15));
        Assert.DoesNotContain(world.Log, line => line.StartsWith("failed", StringComparison.Ordinal));
        foreach ((DateTime time, long revision) in moments.Where(each => each.Time > world.Now.AddDays(-7.5)))
        {
            RestorePoint point = await world.RestoreAsync(new RestoreTarget { Time = time });
            Assert.Equal(revision, point.Revision);
            world.MustHaveExisted(point);
        }

        await MustRestoreWhatIsListedAsync(world);
    }

    [Fact]
    public async Task A_replaced_timeline_shrinks_as_its_locks_end_and_then_leaves_nothing()
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Store.Locks = LockFor(world, days: 15);
        await LiveAsync(world, days: 10);
        string firstSegment = world.Folder.SegmentKey(world.Progress!.Timeline.Id, 1);
        await world.KillAsync();
        await world.RestoreInPlaceAsync(new RestoreTarget());

        await LiveAsync(world, days: 10);
        Assert.DoesNotContain(firstSegment, world.Store.Keys);
        Assert.Equal(2, (await world.OpenAsync()).Windows.Count);
        await MustRestoreWhatIsListedAsync(world);

        await LiveAsync(world, days: 7);
        Assert.DoesNotContain(world.Store.Keys, key => key.StartsWith("a/00000001-", StringComparison.Ordinal));
        Assert.DoesNotContain(world.Folder.TimelineKey(1), world.Store.Keys);
    }

    [Theory]
    [InlineData(".log")]
    [InlineData(".base")]
    [InlineData(".label")]
    [InlineData(".begun")]
    public async Task A_hold_on_a_file_that_no_restore_needs_stops_no_other_deletion(string ending)
    {
        await using var world = new ArchiveWorld(founders: 1);
        await LiveAsync(world, days: 3);
        string[] early = [.. world.Store.Keys.Where(key => key != world.Folder.TimelineKey(1))];
        string held = early.First(key => key.EndsWith(ending, StringComparison.Ordinal));
        world.Store.Locks = HoldOn(key => key == held);

        await LiveAsync(world, days: 12);

        // A base keeps the files that identify its held one.
        string name = held[..held.IndexOf('.', StringComparison.Ordinal)];
        Assert.Contains(held, world.Store.Keys);
        Assert.All(world.Store.Keys.Intersect(early), key => Assert.StartsWith(name, key, StringComparison.Ordinal));
        Assert.Null(world.RetentionStall);
        await MustRestoreWhatIsListedAsync(world);

        world.Store.Locks = null;
        await LiveAsync(world, days: 1);
        Assert.Empty(world.Store.Keys.Intersect(early));
    }

    [Fact]
    public async Task A_hold_on_a_base_keeps_its_log_and_is_reported_until_it_is_lifted()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        BaseRecord held = world.Progress!.Bases[0];
        world.Store.Locks = HoldOn(key => key.Contains(held.Name, StringComparison.Ordinal));

        await LiveAsync(world, days: 16);

        string record = world.Folder.BaseKey(held.Timeline, held.Name, ArchiveFolder.RecordEnding);
        Assert.Equal(new RetentionStall(StallCause.Hold, record), world.RetentionStall);
        Assert.Null(world.RetentionProblem);
        Assert.Equal([held, .. world.Progress.Bases], (await world.OpenAsync()).Windows[0].Timeline.Bases);
        await MustRestoreWhatIsListedAsync(world);

        world.Store.Locks = null;
        await LiveAsync(world, days: 1);
        Assert.Null(world.RetentionStall);
        Assert.DoesNotContain(world.Folder.SegmentKey(held.Timeline, 1), world.Store.Keys);
    }

    [Theory]
    [InlineData(365, true, 60, false)]
    [InlineData(3650, true, 10, true)]
    [InlineData(3650, false, 50, false)]
    [InlineData(3650, false, 55, true)]
    [InlineData(60, false, 65, false)] // The locks have begun to end.
    public async Task Only_an_unusually_long_lock_is_reported(int lockDays, bool revealsEnd, int days, bool isReported)
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Store.Locks = LockFor(world, lockDays, revealsEnd);

        await LiveAsync(world, days);

        Assert.Equal(isReported ? StallCause.LongLock : null, world.RetentionStall?.Cause);
    }

    [Fact]
    public async Task A_lock_in_unknown_words_is_reported_and_the_files_still_level_off()
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Store.Locks = file => file.Time.AddDays(15) > world.Now ? new IOException("Nein") : null;
        await LiveAsync(world, days: 17);
        int fileCount = world.Store.Keys.Count();

        await LiveAsync(world, days: 15);

        Assert.InRange(world.Store.Keys.Count(), 1, fileCount * 1.15);
        Assert.EndsWith("Nein", world.RetentionProblem, StringComparison.Ordinal);
        await MustRestoreWhatIsListedAsync(world);
    }

    [Theory]
    [InlineData(".json")]
    [InlineData(".log")]
    [InlineData(".base")]
    [InlineData(".label")]
    [InlineData(".begun")]
    public async Task A_refused_deletion_stops_no_other_and_is_reported_until_a_pass_succeeds(string ending)
    {
        await using var world = new ArchiveWorld(founders: 1);
        await LiveAsync(world, days: 3);
        string[] early = [.. world.Store.Keys.Where(key => key != world.Folder.TimelineKey(1))];
        string refused = early.First(key => key.EndsWith(ending, StringComparison.Ordinal));
        world.Store.Locks = file => file.Key == refused ? new IOException($"not {refused}") : null;

        await LiveAsync(world, days: 12);

        // A base keeps the files that identify its refused one, and its record also keeps the log.
        string name = refused[..refused.IndexOf('.', StringComparison.Ordinal)];
        bool MayStay(string key) => key.StartsWith(name, StringComparison.Ordinal)
            || (ending == ".json" && key.EndsWith(".log", StringComparison.Ordinal));
        Assert.All(world.Store.Keys.Intersect(early), key => Assert.True(MayStay(key), key));
        await MustRestoreWhatIsListedAsync(world);
        for (int step = 0; step < 20; step++)
        {
            world.Cluster.Clock.Advance(TimeSpan.FromMinutes(10));
            await world.KeepUpAsync();
            Assert.EndsWith($"not {refused}", world.RetentionProblem, StringComparison.Ordinal);
        }

        world.Store.Locks = null;
        world.Cluster.Clock.Advance(TimeSpan.FromHours(1));
        await world.KeepUpAsync();
        Assert.Null(world.RetentionProblem);
        Assert.Empty(world.Store.Keys.Intersect(early));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Deletions_that_fail_before_or_after_their_effect_leave_every_listed_moment_restorable(int seed)
    {
        var random = new Random(seed);
        await using var world = new ArchiveWorld(founders: 1);
        world.Store.Locks = file =>
        {
            if (random.Next(4) == 0)
                world.Store.Remove(file.Key);
            return random.Next(3) == 0 ? new IOException("the request timed out") : null;
        };
        await LiveAsync(world, days: 7);

        for (int day = 0; day < 5; day++)
        {
            await LiveAsync(world, days: 1);
            await MustRestoreWhatIsListedAsync(world);
        }
    }

    [Fact]
    public async Task A_pass_that_fails_in_a_brief_outage_is_repeated_after_a_minute()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await LiveAsync(world, days: 1);
        world.Store.Listed = _ => throw new IOException("the store is down");
        world.Cluster.Clock.Advance(TimeSpan.FromHours(1));
        await world.KeepUpAsync();
        world.Store.Listed = null;

        world.Cluster.Clock.Advance(TimeSpan.FromSeconds(59));
        await world.KeepUpAsync();
        Assert.Equal("the store is down", world.RetentionProblem);

        world.Cluster.Clock.Advance(TimeSpan.FromSeconds(1));
        await world.KeepUpAsync();
        Assert.Null(world.RetentionProblem);
    }

    [Fact]
    public async Task A_test_of_access_survives_a_refusal_in_unknown_words()
    {
        using var store = new MemoryStore(TimeProvider.System) { Locks = _ => new IOException("Nein") };
        await AccessCheck.RunAsync(store, "a/", Token);

        AccessCheck again = await AccessCheck.RunAsync(store, "a/", Token);

        Assert.Equal(new AccessCheck(null, null, null, "the bucket's permission (Nein)"), again);
    }

    [Fact]
    public async Task Bases_that_never_read_back_are_reported()
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Store.Asked = (verb, key) =>
        {
            if (verb == "created" && key.EndsWith(ArchiveFolder.BaseEnding, StringComparison.Ordinal))
                world.Store[key][5000] ^= 1;
        };

        await LiveAsync(world, days: 12);

        Assert.Equal(StallCause.DamagedBase, world.RetentionStall?.Cause);
    }

    [Fact]
    public async Task A_pass_that_deletes_for_half_an_hour_leaves_the_rest_to_the_next()
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Store.Locks = HoldOn(key => key.EndsWith(".log", StringComparison.Ordinal));
        await LiveAsync(world, days: 14);
        int deleted = 0;
        world.Store.Locks = file =>
        {
            if (file.Key.EndsWith(".log", StringComparison.Ordinal))
            {
                deleted++;
                world.Cluster.Clock.Advance(TimeSpan.FromMinutes(11));
            }

            return null;
        };

        world.Cluster.Clock.Advance(TimeSpan.FromHours(1));
        await world.KeepUpAsync();
        Assert.Equal(3, deleted);

        world.Cluster.Clock.Advance(TimeSpan.FromHours(1));
        await world.KeepUpAsync();
        Assert.Equal(6, deleted);
    }

    [Fact]
    public void The_status_names_the_cause_as_the_operator_expects_it()
    {
        var status = new ArchiveStatus { RetentionStall = new RetentionStall(StallCause.Hold, "gs://b/one") };

        Assert.Equal("""{"retentionStall":{"cause":"Hold","file":"gs://b/one"}}""", SnapshotJson.Of(status));
    }

    private static Func<StoredObject, ObjectLockedException?> LockFor(
        ArchiveWorld world, int days, bool revealsEnd = true) => file =>
    {
        DateTime until = file.Time.AddDays(days);
        return until > world.Now ? new ObjectLockedException(file.Key, revealsEnd ? until : null) : null;
    };

    private static Func<StoredObject, ObjectLockedException?> HoldOn(Func<string, bool> isHeld) =>
        file => isHeld(file.Key) ? new ObjectLockedException(file.Key, until: null) { IsHold = true } : null;

    /// <summary>Writes a key twice a day.</summary>
    /// <returns>A time shortly after each write, and the revision at that time.</returns>
    private static async Task<List<(DateTime, long)>> LiveAsync(ArchiveWorld world, int days)
    {
        List<(DateTime, long)> moments = [];
        await world.CatchUpAsync();
        for (int write = 0; write < 2 * days; write++)
        {
            world.Cluster.Clock.Advance(TimeSpan.FromHours(12));
            await world.CatchUpAsync();
            world.Cluster.Put("k");
            moments.Add((world.Now.AddSeconds(1), world.Cluster.Revision));
            await world.CatchUpAsync();
        }

        return moments;
    }

    /// <summary>Restores each revision that <c>archive list</c> shows. The list must report no lost file.</summary>
    private static async Task MustRestoreWhatIsListedAsync(ArchiveWorld world)
    {
        ArchiveReader archive = await world.OpenAsync();
        Assert.Null(archive.Contents.NewestLoss);
        foreach (TimelineWindow window in archive.Windows)
        {
            Assert.Null(window.Damage ?? window.Loss);
            Assert.Single(await window.SplitAsync(world.Folder, Token));
            for (long revision = window.From.Revision; revision <= window.Until.Revision; revision++)
            {
                using Replay replay = world.CreateReplay();
                var target = new RestoreTarget { Timeline = window.Timeline.Number, Revision = revision };
                RestorePoint point = await archive.ReplayAsync(target, replay, Token);
                Assert.Equal(revision, point.Revision);
            }
        }
    }
}
