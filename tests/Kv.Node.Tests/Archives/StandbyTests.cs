using Authpb;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Backup;
using Kv.Primitives;
using Kv.Testing;

namespace Kv.Node.Tests.Archives;

public sealed class StandbyTests
{
    private const string Seal = "0123abcd";

    /// <summary>The bucket fails and hides files, the archiver dies, seals are lifted, and the standby's disk loses
    /// power at any operation, also during the promotion.</summary>
    [Theory]
    [Seeds(100, Few = 5)]
    public async Task A_standby_that_matches_the_seal_has_everything(int seed)
    {
        var random = new Random(seed);
        await using var world = new ArchiveWorld(seed: seed);
        using var standby = new SteppedStandby(world, seed);
        standby.Asks = _ => _ = random.Next(15) > 0 ? "" : throw new IOException("the bucket is down");
        for (int round = 0; round < 12; round++)
        {
            for (int count = random.Next(6); count > 0; count--)
                Change(world.Cluster, random);
            string lifted = $"{round:x8}";
            if (random.Next(4) == 0)
                world.Cluster.Propose(new() { Alarm = Seals.Request(lifted, isSealed: true) });
            if (random.Next(6) == 0)
                await world.KillAsync();
            await world.CatchUpAsync();
            world.Store.Listed = random.Next(4) == 0 ? keys => keys.Take(random.Next(8)) : null;
            await SurvivesAsync(standby, random.Next(60), standby.StepAsync);
            world.Store.Listed = null;
            world.Cluster.Propose(new() { Alarm = Seals.Request(lifted, isSealed: false) });
            Assert.NotEqual(StandbyState.HashMismatch, standby.Status.State);
        }

        world.Cluster.Propose(new() { Alarm = Seals.Request(Seal, isSealed: true) });
        await Assert.ThrowsAsync<CommandFailedException>(() => standby.PromoteAsync(Seal));
        await standby.UntilAsync(status => status.Seal == Seal);
        world.Cluster.Put("refused");
        await SurvivesAsync(standby, random.Next(50), () => standby.PromoteAsync(Seal));
        standby.MustNotStartEmpty();
        if (!standby.HoldsMember)
            await standby.PromoteAsync(Seal);
        standby.Crash();

        standby.MustEqualSource();
    }

    [Fact]
    public async Task An_idle_source_costs_few_requests_and_differs_from_a_silent_one()
    {
        await using var world = new ArchiveWorld(founders: 1);
        using SteppedStandby standby = await StartAsync(world);
        await standby.UntilAsync(status => status.State == StandbyState.SourceIdle);
        List<string> requests = [];
        standby.Asks = requests.Add;

        for (DateTime end = world.Now.AddMinutes(3); world.Now < end; await world.StepAsync())
        {
            world.Cluster.Pass((await standby.StepAsync()).TotalSeconds);
            Assert.Equal(StandbyState.SourceIdle, standby.Status.State);
        }

        Assert.InRange(requests.Count, 1, 3 * 30);
        Assert.DoesNotContain("list", requests);
        Assert.Equal(world.Cluster.Revision, standby.Status.VerifiedRevision);
        await standby.StepAsync();
        world.Cluster.Pass(90);
        await standby.StepAsync();
        Assert.Equal(StandbyState.SourceSilent, standby.Status.State);
    }

    [Fact]
    public async Task A_lost_segment_is_a_gap_until_a_base_lies_beyond_it()
    {
        await using var world = new ArchiveWorld(founders: 1);
        using SteppedStandby standby = await StartAsync(world);
        long revision = world.Cluster.Revision;
        world.Cluster.Put("lost");
        await world.CatchUpAsync();
        world.Store.Remove(world.Folder.SegmentKey(world.Progress!.Timeline.Id, world.Progress.End.Segment));

        await standby.UntilAsync(status => status.State == StandbyState.Gap);
        Assert.Equal(revision, standby.Status.Revision);
        await world.KillAsync();

        await standby.CatchUpAsync();
    }

    [Fact]
    public async Task A_restored_source_is_followed_only_once_its_timeline_is_named()
    {
        await using var world = new ArchiveWorld(founders: 1);
        using SteppedStandby standby = await StartAsync(world);
        long revision = world.Cluster.Revision;
        await world.RestoreInPlaceAsync(new RestoreTarget());
        await standby.UntilAsync(status => status.State == StandbyState.SourceRestored);

        (standby.Timeline, standby.Disk.CapacityBytes) = (2, standby.Disk.UsedBytes + 4096);
        standby.Crash();
        await standby.StepAsync();
        Assert.Equal((StandbyState.Failing, revision), (standby.Status.State, standby.Status.Revision));
        standby.Disk.CapacityBytes = long.MaxValue;
        await standby.CatchUpAsync();

        standby.Timeline = 1;
        standby.Crash();
        await standby.UntilAsync(status => status.VerifiedRevision == world.Cluster.Revision);
        Assert.Equal(2, standby.Status.Timeline);
    }

    [Fact]
    public async Task Another_archive_or_a_newer_release_leaves_the_data_as_it_is()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await using var other = new ArchiveWorld(founders: 1);
        using SteppedStandby standby = await StartAsync(world);
        long revision = world.Cluster.Revision;
        await other.CatchUpAsync();

        world.Cluster.Falsify = facts => facts.Release = "99.0.0";
        world.Cluster.Put("newer");
        await standby.UntilAsync(status => status.State == StandbyState.NewerRelease);
        standby.Folder = other.Folder;
        standby.Crash();
        await standby.StepAsync();

        Assert.Equal((StandbyState.OtherCluster, revision), (standby.Status.State, standby.Status.Revision));
    }

    [Fact]
    public async Task A_seal_is_stored_at_once_and_does_not_count_with_another_hash()
    {
        await using var world = new ArchiveWorld(founders: 1);
        using SteppedStandby standby = await StartAsync(world);
        world.Cluster.Falsify = facts => facts.Hash ^= 1;

        world.Cluster.Propose(new() { Alarm = Seals.Request(Seal, isSealed: true) });
        await world.StepAsync(steps: 8);
        await standby.StepAsync();

        Assert.Equal(StandbyState.HashMismatch, standby.Status.State);
        await Assert.ThrowsAsync<CommandFailedException>(() => standby.PromoteAsync(Seal));
    }

    [Fact]
    public async Task A_replaced_source_is_still_archived_but_deletes_nothing()
    {
        await using var world = new ArchiveWorld(founders: 1);
        var brief = TimeSpan.FromSeconds(20);
        world.Options = world.Options with { KeepFor = brief, BaseInterval = brief };
        world.Store[world.Folder.ReplacedKey($"{world.Cluster.ClusterId:x}")] = [1];
        world.Store.Asked = (verb, _) => Assert.NotEqual("delete", verb);

        for (int round = 0; round < 15; round++)
        {
            world.Cluster.Put("late");
            await world.CatchUpAsync();
        }

        Assert.True(world.IsReplaced);
        Assert.Null((await world.OpenAsync()).Contents.Stray);
    }

    [Fact]
    public async Task A_restored_source_finds_the_mark_for_its_earlier_ID()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        string mark = world.Folder.ReplacedKey($"{world.Cluster.ClusterId:x}");
        await world.RestoreInPlaceAsync(new RestoreTarget());
        await world.CatchUpAsync();
        await world.KillAsync();
        world.Store[mark] = [1];

        for (int round = 0; round < 8; round++)
            await world.CatchUpAsync();

        Assert.True(world.IsReplaced);
    }

    [Fact]
    public async Task A_standby_reports_the_rights_of_KvUsers_also_after_a_restart()
    {
        await using var world = new ArchiveWorld(founders: 1);
        using SteppedStandby standby = await StartAsync(world);
        Assert.Empty(standby.Status.Rights!.ByUser!);
        var read = new Permission { Key = ByteString.CopyFromUtf8("/shop") };
        world.Cluster.Propose(new() { AuthRoleAdd = new() { Name = "other" } });
        world.Cluster.Propose(new() { AuthRoleAdd = new() { Name = "kvuser:shop" } });
        await standby.UntilAsync(status => status.KvUsers == 1);

        world.Cluster.Propose(new() { AuthRoleGrantPermission = new() { Name = "kvuser:shop", Perm = read } });

        var expected = UserRights.Of([new("shop", [read])]);
        await standby.UntilAsync(status => status.Rights!.Digest == expected.Digest);
        standby.Crash();
        await standby.StepAsync();
        Assert.Equal(expected.ByUser, standby.Status.Rights.ByUser);
        Assert.False(standby.Status.IsEncrypted);
    }

    private static async Task<SteppedStandby> StartAsync(ArchiveWorld world)
    {
        var standby = new SteppedStandby(world);
        await world.CatchUpAsync();
        world.Cluster.Put("first");
        await standby.CatchUpAsync();
        return standby;
    }

    private static async Task SurvivesAsync(SteppedStandby standby, int operations, Func<Task> work)
    {
        standby.Disk.CrashAtOperation = standby.Disk.OperationCount + operations + 1;
        Exception? failure = await Record.ExceptionAsync(work);
        standby.Disk.CrashAtOperation = null;
        if (standby.Disk.IsOff)
            standby.Crash();
        else
            Assert.Null(failure);
    }

    private static void Change(ArchivedCluster cluster, Random random)
    {
        (ByteString key, long lease) = (ByteString.CopyFromUtf8($"k{random.Next(5)}"), random.Next(3));
        cluster.Propose(random.Next(10) switch
        {
            0 => new InternalRaftRequest { LeaseGrant = new() { ID = lease + 1, TTL = 600 } },
            1 => new InternalRaftRequest { LeaseRevoke = new() { ID = lease } },
            2 => new InternalRaftRequest { DeleteRange = new() { Key = key } },
            3 => new InternalRaftRequest { Compaction = new() { Revision = cluster.Revision - random.Next(2) } },
            4 => new InternalRaftRequest { AuthRoleAdd = new() { Name = $"r{random.Next()}" } },
            _ => new InternalRaftRequest { Put = new() { Key = key, Value = key, Lease = lease % 2 } },
        });
    }
}
