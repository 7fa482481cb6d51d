using Kv.Backup;

namespace Kv.Node.Tests.Archives;

/// <summary>What compactions cost a replay, and how large its file becomes.</summary>
public sealed class ReplaySizeTests
{
    private const int ValueBytes = 50_000;

    [Fact]
    public async Task A_restore_merges_compactions()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        await ChurnAsync(world, count: 20, bytes: 20);

        // Only a compaction that begins by itself leaves a hash.
        world.MustHaveExisted(await world.RestoreAsync(new(), store =>
        {
            Assert.Single(store.Parts.Kv.CompactionHashes);
            Assert.True(store.Parts.Kv.IsCompactionIdle);
        }));
    }

    [Fact]
    public async Task Waiting_compactions_do_not_let_the_file_grow_with_the_log()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        await ChurnAsync(world, count: 100, ValueBytes);

        await world.RestoreAsync(new(), store => Assert.InRange(store.Parts.Backend.FileBytes, 1, 40 * ValueBytes));
    }

    [Fact]
    public async Task A_standby_that_has_caught_up_compares_each_compaction_again()
    {
        await using var world = new ArchiveWorld(founders: 1);
        using var standby = new SteppedStandby(world);
        for (int segment = 0; segment < 8; segment++)
            await ChurnAsync(world, count: 2, bytes: 20);
        await standby.StepAsync();
        Assert.NotEqual(world.Cluster.Revision, standby.Status.VerifiedRevision);

        await ChurnAsync(world, count: 2, bytes: 20);
        await standby.StepAsync();

        Assert.Equal(world.Cluster.Revision, standby.Status.VerifiedRevision);
    }

    [Theory]
    [InlineData(300, 1700, 120, true)]
    [InlineData(40, ValueBytes, 38, false)]
    public async Task A_standby_and_a_restore_shrink_with_their_source(
        int count, int bytes, int deleted, bool tellsSize)
    {
        await using var world = new ArchiveWorld(founders: 1);
        using var standby = new SteppedStandby(world);
        long size = tellsSize ? 1 << 30 : 0;
        world.Cluster.Falsify = facts => (facts.DbSize, facts.QuotaBytes) = (size, size);
        await standby.CatchUpAsync();
        for (int key = 0; key < count; key++)
            world.Cluster.Put($"{key:d2}", bytes);
        await standby.CatchUpAsync();
        for (int key = 0; key < deleted; key++)
            world.Cluster.Put($"{key:d2}");
        await ChurnAsync(world, count: 1, bytes: 20);
        await standby.CatchUpAsync();
        Assert.Equal(tellsSize, standby.Status.DbSize > count * bytes);

        long shrunk = count * bytes;
        size = tellsSize ? shrunk : 0;
        world.Cluster.Put("after the defragmentation");
        await standby.CatchUpAsync();
        await world.RestoreInPlaceAsync(new RestoreTarget());

        Assert.InRange(standby.Status.DbSize, 1, shrunk);
        Assert.InRange(world.Cluster.Leader!.Store.Backend.FileBytes, 1, shrunk);
    }

    [Fact]
    public async Task A_member_reports_its_size_with_the_log()
    {
        await using var world = new ArchiveWorld(founders: 1);
        long reported = 0;
        world.Cluster.Falsify = facts => reported = facts.DbSize;

        await world.CatchUpAsync();

        Assert.InRange(reported, 1, world.Cluster.Leader!.Store.Backend.FileBytes);
    }

    [Fact]
    public async Task A_standby_that_cannot_reach_the_size_of_its_source_stops_trying()
    {
        await using var world = new ArchiveWorld(founders: 1);
        using var standby = new SteppedStandby(world);
        world.Cluster.Falsify = facts => (facts.DbSize, facts.QuotaBytes) = (1, 1);
        await standby.CatchUpAsync();
        await ChurnAsync(world, count: 3, ValueBytes);
        await standby.CatchUpAsync();
        long operations = standby.Disk.OperationCount;

        await standby.StepAsync();

        Assert.Equal(operations, standby.Disk.OperationCount);
    }

    private static async Task ChurnAsync(ArchiveWorld world, int count, int bytes)
    {
        for (int round = 0; round < count; round++)
        {
            world.Cluster.Put("churn", bytes);
            world.Cluster.Propose(new() { Compaction = new() { Revision = world.Cluster.Revision } });
        }

        await world.CatchUpAsync();
    }
}
