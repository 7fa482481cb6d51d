using Kv.Backup;
using Kv.Primitives;
using Kv.Replication;
using Kv.Server.Opening;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Archives;

/// <summary>A real standby on a simulated disk. It may only list and read the world's bucket.</summary>
internal sealed class SteppedStandby(ArchiveWorld world, int seed = 1) : IDisposable
{
    public const string Data = "/volume/data";

    private StandbyDirectory? _directory;
    private StandbyFollower? _follower;

    public SimulatedDisk Disk { get; } = CreateDisk(seed);

    /// <summary>This and <see cref="Timeline"/> apply from the next start.</summary>
    public ArchiveFolder Folder { get; set; } = world.Folder;

    public int? Timeline { get; set; }

    /// <summary>Gets each request to the bucket, and may throw.</summary>
    public Action<string>? Asks { get; set; }

    public bool HoldsMember => new DataDirectory(Disk, Data).HoldsMember;

    public StandbyStatus Status => _follower?.Status ?? new StandbyStatus();

    /// <summary>Replays what there is.</summary>
    /// <returns>The pause that the standby then wants.</returns>
    public async Task<TimeSpan> StepAsync()
    {
        world.Store.Asked = (verb, _) =>
        {
            Assert.True(verb is "list" or "find" or "read");
            Asks?.Invoke(verb);
        };
        try
        {
            _follower ??= new(Folder, new(null, () => null), Disk, await LockToFollowAsync(), world.Cluster.Clock)
            {
                Timeline = Timeline,
                FreeBytesAt = _ => long.MaxValue,
            };
            TimeSpan pause;
            do
                pause = await _follower.StepAsync(TestContext.Current.CancellationToken);
            while (pause == TimeSpan.Zero);
            return pause;
        }
        finally
        {
            world.Store.Asked = null;
        }
    }

    /// <summary>Lets time pass for the archiver and the standby.</summary>
    public async Task UntilAsync(Func<StandbyStatus, bool> isSo)
    {
        for (int round = 0; round == 0 || !isSo(Status); round++)
        {
            Assert.True(round < 150, $"{Status}\n{world.Story}");
            await world.CatchUpAsync();
            await StepAsync();
        }
    }

    public Task CatchUpAsync() => UntilAsync(status => status.IsFollowing && status.Revision == world.Cluster.Revision);

    public void Crash()
    {
        Stop();
        Disk.Crash();
        Disk.CrashAtOperation = null;
    }

    /// <returns>What the promotion reports.</returns>
    public async Task<string> PromoteAsync(string? seal, string wal = "")
    {
        const string Url = "http://127.0.0.9:2380";
        var options = new RestoreOptions
        {
            Name = "m",
            Members = RestoreOptions.ReadMembers($"m={Url}", "m", Url),
            Token = $"promoted-{seed}",
            DataDirectory = Data,
            WalDirectory = wal,
            Log = new(SegmentBytes: 64 << 10),
            SkipsHashCheck = false,
            BumpRevision = seal is null ? 1000 : 0,
        };
        Stop();
        _directory = new StandbyDirectory(Disk, Data);
        await _directory.LockAsync(TextWriter.Null, TestContext.Current.CancellationToken);
        var promotion = new StandbyPromotion(Disk, _directory, _ => long.MaxValue) { Clock = world.Cluster.Clock };
        return promotion.Run(options, seal);
    }

    public void MustNotStartEmpty()
    {
        var files = new MemberFiles(Data);
        if (!HoldsMember)
            Assert.Throws<BootstrapException>(() => EmptyStartGuard.RequireNothingPending(Disk, files));
    }

    /// <summary>Asserts that the promoted data is the source's, without its seal.</summary>
    public void MustEqualSource()
    {
        using var promoted = new ReplayStore(Disk, new MemberFiles(Data).PageFile, clusterId: 1);
        Assert.Equal(Describe(world.Cluster.Leader!.Store), Describe(promoted.Parts));
        Assert.Empty(promoted.Parts.Alarms.Texts());

        static string Describe(StoreParts store) => $"{store.Kv.HashKv(0, out KeyValueHash hash)} {hash} "
            + $"{store.Leases.Count} {string.Join(' ', store.Auth.RoleNames.Order())}";
    }

    public void Dispose()
    {
        Stop();
        Disk.Dispose();
    }

    private static SimulatedDisk CreateDisk(int seed)
    {
        var disk = new SimulatedDisk(new Random(seed));
        disk.CreateDirectory("/volume");
        disk.SyncDirectory("/");
        return disk;
    }

    private async Task<StandbyDirectory> LockToFollowAsync()
    {
        _directory?.Dispose();
        _directory = new StandbyDirectory(Disk, Data);
        await _directory.LockToFollowAsync(TextWriter.Null, TestContext.Current.CancellationToken);
        return _directory;
    }

    private void Stop()
    {
        _follower?.Dispose();
        _directory?.Dispose();
        (_follower, _directory) = (null, null);
    }
}
