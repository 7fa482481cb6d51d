using Google.Protobuf;
using Kv.Backup;
using Kv.Primitives;

namespace Kv.Node.Tests.Archives;

/// <summary>The part of a storm in which the store loses and hides files, clocks are wrong, and the cluster comes back
/// empty. Each step also checks what must hold in spite of it.</summary>
/// <param name="heal">Ends all outages.</param>
internal sealed class StormHostility(ArchiveWorld world, Random random, Action heal)
{
    private static readonly TimeSpan[] Shifts =
        [.. new double[] { 0, 5, -5, 365 * 86_400, -365 * 86_400 }.Select(TimeSpan.FromSeconds)];

    private readonly Dictionary<string, DateTime> _written = [];

    /// <summary>The last moment of the cluster that came back empty.</summary>
    private RestoreTarget? _lost;

    public bool HasMovedMembersClocks { get; private set; }

    private ArchivedCluster Cluster => world.Cluster;

    /// <summary>Sees each request to the store. No clock may make retention delete young log.</summary>
    public void Watch(string verb, string key)
    {
        if (verb == "created")
        {
            // What a lagging archiver adds to a timeline that has ended goes with that timeline.
            string? next = char.IsDigit(key[2]) ? world.Folder.TimelineKey(int.Parse(key[2..10], null) + 1) : null;
            _written.TryAdd(key, _written.GetValueOrDefault(next ?? "", world.Now));
        }

        if (verb == "delete" && key.EndsWith(".log", StringComparison.Ordinal) && _written.TryGetValue(key, out var at))
            Assert.True(world.Now - at >= world.Options.KeepFor, $"{key} is deleted early.\n{world.Story}");
    }

    public Task StrikeAsync()
    {
        Func<Task>[] all =
        [
            ExpireAsync, LoseFileAsync, LieAsync, LieAsync, MoveClockAsync, MoveClockAsync, ComeBackEmptyAsync,
            SeekDeletionAsync, SeekDeletionAsync, ForgetMetadataAsync,
        ];
        Func<Task> next = all[random.Next(all.Length)];
        world.Log.Add($"storm: {next.Method.Name}");
        return next();
    }

    /// <summary>Lets the archiver see the truth, and checks its status.</summary>
    public async Task SettleAsync()
    {
        heal();
        world.Store.Listed = null;
        await world.CatchUpAsync();
        Cluster.Pass((world.Options.KeepFor / 4).TotalSeconds);
        for (int round = 0; round < 2 || world.Progress!.Bases.Count == 0; round++)
        {
            Assert.True(round < 10, $"No base replaces the lost file.\n{world.Story}");
            await world.CatchUpAsync();
        }

        await MustRestoreStatusAsync();
    }

    /// <summary>Once all clocks are right, times work again, and a lost cluster is still there.</summary>
    public async Task EndAsync()
    {
        (world.ArchiverClock.Shift, world.StoreClock.Shift) = (default, default);
        Cluster.ClockShifts.Clear();
        await SettleAsync();
        Cluster.Put("k");
        Cluster.Pass(2);
        (DateTime time, long revision) = (world.Now, Cluster.Revision);
        Cluster.Pass(0.01);
        Cluster.Put("k");
        await world.CatchUpAsync();

        Assert.InRange(ArchiveStatus.Of(world.Progress).Until!.Value, time, world.Now.AddSeconds(1));
        RestorePoint point =
            await world.RestoreAsync(new() { Time = time, Timeline = world.Progress!.Timeline.Number });
        Assert.Equal(revision, point.Revision);
        if (_lost is not null)
            world.MustHaveExisted(await world.RestoreAsync(_lost));
    }

    private async Task MustRestoreStatusAsync()
    {
        var status = ArchiveStatus.Of(world.Progress);
        long revision = random.NextInt64(status.FromRevision!.Value, status.UntilRevision!.Value + 1);
        RestorePoint point = await world.RestoreAsync(new() { Timeline = status.Timeline, Revision = revision });
        Assert.Equal(revision, point.Revision);
        world.MustHaveExisted(point);
    }

    /// <summary>The bucket's rule takes the timelines' records, and the files before the status's window.</summary>
    private async Task ExpireAsync()
    {
        await SettleAsync();
        (TimelineRecord timeline, BaseRecord oldest) = (world.Progress!.Timeline, world.Progress.Bases[0]);
        string first = world.Folder.SegmentKey(timeline.Id, Math.Min(oldest.Segment, world.Progress.End.Segment));
        foreach (string key in Expendable().ToList())
        {
            if (key.Contains("timelines/", StringComparison.Ordinal)
                || (key.Contains($"{timeline.Id}/log/", StringComparison.Ordinal)
                    && string.CompareOrdinal(key, first) < 0))
            {
                world.Store.Remove(key);
            }
        }

        await MustRestoreStatusAsync();
    }

    private async Task LoseFileAsync()
    {
        // An archiver that lags would write a lost segment again, with other contents.
        await world.KillAsync(1);
        string[] keys = [.. Expendable()];
        string key = keys[random.Next(keys.Length)];
        if (key.EndsWith(".log", StringComparison.Ordinal) || random.Next(2) == 0)
            world.Store.Remove(key);
        else
            world.Store[key] = world.Store[key][..(world.Store[key].Length / 2)];
        world.Log.Add($"storm: lost {key}");
        await SettleAsync();
    }

    /// <summary>Listings are cut or stale from now on. The latest moment is then whole, or refused.</summary>
    private async Task LieAsync()
    {
        await SettleAsync();
        HashSet<string> shown = [.. world.Store.Keys];
        bool isCut = random.Next(2) == 0;
        int count = random.Next(shown.Count / 2, shown.Count);
        world.Store.Listed = keys => isCut ? keys.Take(count) : keys.Where(shown.Contains);
        Cluster.Put("k");
        await world.CatchUpAsync();
        if (await TryRestoreAsync(new RestoreTarget { Timeline = world.Progress!.Timeline.Number }) is { } point)
            Assert.Equal(Cluster.Revision, point.Revision);
    }

    private Task MoveClockAsync()
    {
        TimeSpan shift = Shifts[random.Next(Shifts.Length)];
        int where = random.Next(5);
        if (where is 0 or 1 or 4)
            world.ArchiverClock.Shift = shift;
        if (where is 2 or 4)
            world.StoreClock.Shift = shift;
        foreach (var member in Cluster.Stepped.Members.Where(_ => where == 4 || (where == 3 && random.Next(2) == 0)))
            Cluster.ClockShifts[member.Id.Value] = shift;
        HasMovedMembersClocks |= where > 2;
        return Task.CompletedTask;
    }

    private async Task ComeBackEmptyAsync()
    {
        if (_lost is not null)
            return;
        await SettleAsync();
        Cluster.Put("precious");
        await world.CatchUpAsync();
        _lost = new RestoreTarget { Timeline = world.Progress!.Timeline.Number, Revision = Cluster.Revision };
        Cluster.StartEmpty(random.Next());
        await world.CatchUpAsync();
        Assert.Null(await TryRestoreAsync(new RestoreTarget()));
    }

    /// <summary>A deletion that is not archived yet is never mistaken for the one before it.</summary>
    private async Task SeekDeletionAsync()
    {
        heal();
        for (int round = 0; round < 2; round++)
        {
            await world.CatchUpAsync();
            Cluster.Put("lock");
            Cluster.Propose(new() { DeleteRange = new() { Key = ByteString.CopyFromUtf8("lock") } });
        }

        await world.StepAsync(steps: random.Next(3));
        var target = new RestoreTarget
        {
            DeletedKey = "lock"u8.ToArray(),
            ClusterId = $"{Cluster.ClusterId:x}",
            ClusterRevision = Cluster.Revision,
        };
        if (world.Store.Listed is null && await TryRestoreAsync(target) is { } point)
            Assert.Equal(Cluster.Revision - 1, point.Revision);
    }

    private Task ForgetMetadataAsync()
    {
        world.Store.ForgetMetadata();
        return Task.CompletedTask;
    }

    private IEnumerable<string> Expendable() => world.Store.Keys.Where(key =>
        _lost is null || !key.Contains($"/{_lost.Timeline:d8}", StringComparison.Ordinal));

    /// <returns>Null if the restore fails with a message that names the archive or one of its files.</returns>
    private async Task<RestorePoint?> TryRestoreAsync(RestoreTarget target)
    {
        try
        {
            RestorePoint point = await world.RestoreAsync(target);
            world.MustHaveExisted(point);
            return point;
        }
        catch (Exception refusal) when (refusal is IOException or CommandFailedException)
        {
            Assert.Contains(world.Folder.Url, refusal.Message, StringComparison.Ordinal);
            return null;
        }
    }
}
