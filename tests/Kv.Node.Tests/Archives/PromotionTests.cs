using Kv.Backup;
using Kv.Files.Log;
using Kv.Primitives;
using Kv.Testing;

namespace Kv.Node.Tests.Archives;

public sealed class PromotionTests
{
    private const string Seal = "0123abcd";
    private const string Beside = "/volume/data.standby";

    public enum Layout
    {
        Beside,
        Inside,
        HalfPromotedByEarlierRelease,
    }

    [Theory]
    [InlineData(Layout.Beside, "")]
    [InlineData(Layout.Inside, "/log/wal")]
    [InlineData(Layout.HalfPromotedByEarlierRelease, "")]
    public async Task A_promotion_survives_a_power_failure_at_every_step(Layout layout, string wal)
    {
        await using ArchiveWorld world = await CreateSealedAsync();
        for (int step = 1; ; step++)
        {
            using SteppedStandby standby = await FollowAsync(world, layout, seed: step);
            standby.Disk.CrashAtOperation = standby.Disk.OperationCount + step;
            Exception? failure = await Record.ExceptionAsync(() => standby.PromoteAsync(Seal, wal));
            Assert.True(failure is null || standby.Disk.IsOff, $"{failure}");
            standby.Crash();

            if (failure is not null && !standby.HoldsMember)
                await standby.PromoteAsync(Seal, wal);
            standby.MustEqualSource();
            Assert.Equal(1UL, LogReader.Summarize(standby.Disk, wal == "" ? "/volume/data/member/wal" : wal).LastIndex);
            if (failure is null)
                return;
        }
    }

    [Theory]
    [InlineData(Layout.Beside)]
    [InlineData(Layout.Inside)]
    public async Task A_standby_follows_again_after_a_refused_promotion_and_after_a_drill(Layout layout)
    {
        await using ArchiveWorld world = await CreateSealedAsync();
        using SteppedStandby standby = await FollowAsync(world, layout);
        standby.Disk.CreateDirectory("/log/other");
        await MustRefuseAsync("it contains other", () => standby.PromoteAsync(Seal, "/log"));
        standby.MustNotStartEmpty();
        await standby.CatchUpAsync();

        await standby.PromoteAsync(Seal);
        await MustRefuseAsync("holds a member", () => standby.PromoteAsync(Seal));
        await MustRefuseAsync("holds a member", standby.StepAsync);
        standby.Disk.DeleteDirectory("/volume/data/member");
        await MustRefuseAsync("used up", () => standby.PromoteAsync(Seal));

        await standby.UntilAsync(status => status is { Seal: Seal, State: StandbyState.SourceSealed });
        await standby.PromoteAsync(Seal);
        standby.MustEqualSource();
    }

    [Fact]
    public async Task A_half_promoted_standby_does_not_pretend_to_follow()
    {
        await using ArchiveWorld world = await CreateSealedAsync();
        using SteppedStandby standby = await FollowAsync(world, Layout.HalfPromotedByEarlierRelease);

        await MustRefuseAsync("was interrupted", standby.StepAsync);
    }

    private static async Task MustRefuseAsync(string reason, Func<Task> run) => Assert.Contains(
        reason, (await Assert.ThrowsAsync<CommandFailedException>(run)).Message, StringComparison.Ordinal);

    private static async Task<ArchiveWorld> CreateSealedAsync()
    {
        var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        world.Cluster.Put("key");
        world.Cluster.Propose(new() { Alarm = Seals.Request(Seal, isSealed: true) });
        return world;
    }

    private static async Task<SteppedStandby> FollowAsync(ArchiveWorld world, Layout layout, int seed = 1)
    {
        var standby = new SteppedStandby(world, seed);
        SimulatedDisk disk = standby.Disk;
        if (layout == Layout.Inside)
            disk.CreateDirectory("/volume/data/lost+found");
        disk.SyncDirectory("/volume");
        await standby.StepAsync();
        if (standby.Status.Seal != Seal)
            await standby.UntilAsync(status => status.Seal == Seal);
        standby.Crash();
        Assert.Equal(layout != Layout.Inside, disk.DirectoryExists(Beside));
        if (layout != Layout.HalfPromotedByEarlierRelease)
            return standby;

        using var directory = new StandbyDirectory(disk, "/volume/data");
        StandbyRecord record = directory.RequireRecord();
        directory.Save(record with { IsPromoted = true });
        disk.CreateDirectory("/volume/data.partial/member/snap");
        disk.Rename($"{Beside}/{record.File}", "/volume/data.partial/member/snap/db");
        foreach (string path in new[] { "/volume", "/volume/data.partial", "/volume/data.partial/member", Beside })
            disk.SyncDirectory(path);
        return standby;
    }
}
