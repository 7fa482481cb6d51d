using Kv.Backup;
using Kv.Files;
using Kv.Node.Tests.Replication;
using Kv.Primitives;
using Kv.Testing;

namespace Kv.Node.Tests.Archives;

/// <summary>A cluster, its archivers and their bucket, all driven by the test's thread.</summary>
internal sealed class ArchiveWorld : IAsyncDisposable
{
    private static readonly RealDisk Disk = new(skipsSyncs: true);
    private static readonly SnapshotDecoding Plain = new(formats: null, () => null);

    private readonly TempDirectory _scratch = new();
    private readonly Dictionary<int, (LogArchiver Log, MarkWatcher Marks, ArchiveUpkeep Upkeep)> _archivers = [];
    private readonly string _name;
    private TimelineList? _timelines;
    private int _restores;

    /// <param name="clock">The clock of other worlds in the same test; null if there are none.</param>
    /// <param name="bucket">The bucket of another world; null for a bucket of this world's own.</param>
    public ArchiveWorld(
        int founders = 3, int seed = 1, ManualTime? clock = null, MemoryStore? bucket = null, string prefix = "a/")
    {
        Cluster = new ArchivedCluster(founders, seed, clock);
        StoreClock = new ShiftedTime(Cluster.Clock);
        Store = bucket ?? new MemoryStore(StoreClock);
        Folder = new ArchiveFolder(Store, prefix);
        _name = $"{prefix}{seed}";
        Options = new ArchiverOptions { Clock = ArchiverClock, Owner = "demo", SegmentBytes = 60_000, Log = Log.Add };
    }

    public ArchivedCluster Cluster { get; }

    public MemoryStore Store { get; }

    public ShiftedTime StoreClock { get; }

    public ShiftedTime ArchiverClock => Cluster.ArchiverClock;

    public ArchiveFolder Folder { get; }

    /// <summary>Applies to archivers that start later.</summary>
    public ArchiverOptions Options { get; set; }

    public List<string> Log { get; } = [];

    public DateTime Now => Cluster.Clock.GetUtcNow().UtcDateTime;

    public ArchiveProgress? Progress => Archiver(0).Log.Progress;

    public string? Delay => Archiver(0).Log.Delay;

    public string? ClockProblem => Archiver(0).Log.ClockProblem;

    public string? RetentionProblem => Archiver(0).Upkeep.RetentionProblem;

    public RetentionStall? RetentionStall => Archiver(0).Upkeep.RetentionStall;

    public bool? IsReplaced => Archiver(0).Marks.IsReplaced;

    public string Story => string.Join('\n', Log.TakeLast(40));

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public bool HasWritten(int archiver) => Archiver(archiver).Log.HasWritten;

    /// <summary>Lets an archiver take some steps. Failures are logged, as the real runner does.</summary>
    public async Task StepAsync(int archiver = 0, int steps = 4)
    {
        for (int step = 0; step < steps; step++)
            await TryAsync(Archiver(archiver).Log.StepAsync);
    }

    public async Task KeepUpAsync(int archiver = 0)
    {
        await TryAsync(Archiver(archiver).Log.RenewHoldsAsync);
        await TryAsync(token => Archiver(archiver).Marks.StepAsync(Archiver(archiver).Log.Progress, token));
        await TryAsync(Archiver(archiver).Upkeep.StepAsync);
    }

    /// <summary>Lets the first archiver list the timelines if it needs to, and returns what it then reports.</summary>
    public async Task<ArchiveStatus> ReportAsync()
    {
        TimelineList timelines = _timelines ??= new TimelineList(Folder);
        await TryAsync(token => timelines.StepAsync(Progress, Archiver(0).Upkeep.TrimCount, token));
        return ArchiveStatus.Of(Progress, Archiver(0).Marks, timelines);
    }

    public Task FlushAsync(int archiver = 0) => Archiver(archiver).Log.FlushAsync(Token);

    /// <summary>Ends an archiver without a word. Its next step starts a new one.</summary>
    public async Task KillAsync(int archiver = 0)
    {
        if (archiver == 0)
            _timelines = null;
        if (_archivers.Remove(archiver, out var killed))
            await killed.Log.DisposeAsync();
    }

    /// <summary>Lets time pass until the archive has everything.</summary>
    public async Task CatchUpAsync()
    {
        bool HasAll() => Progress is { } progress && progress.Timeline.ParseClusterId() == Cluster.ClusterId
            && progress.End.Mark.Index == Cluster.Leader?.View.Applied && progress.End.Term == Cluster.Leader.View.Term
            && progress.End.Mark.Revision == Cluster.Revision;
        for (int round = 0; round == 0 || !HasAll(); round++)
        {
            Assert.True(round < 60, $"The archive does not catch up.\n{Story}");
            Cluster.Pass(5);
            await StepAsync(steps: 8);
            await KeepUpAsync();
        }
    }

    /// <returns>When the cluster first had that revision with these keys.</returns>
    public DateTime MustHaveExisted(RestorePoint point)
    {
        ulong cluster = Convert.ToUInt64(point.ClusterId, 16);
        if (!Cluster.States.ContainsKey((cluster, point.Revision, point.Hash)))
            Assert.Fail($"The cluster never was at {point}.\n{Story}");
        return Cluster.States.Where(each => (each.Key.Cluster, each.Key.Revision) == (cluster, point.Revision))
            .Min(each => each.Value);
    }

    public Task<ArchiveReader> OpenAsync() => ArchiveReader.OpenAsync(Folder, Token);

    public Replay CreateReplay(ArchiveFolder? folder = null) => new(folder ?? Folder, Plain, Disk, _scratch["replay"]);

    public async Task<RestorePoint> RestoreAsync(RestoreTarget target, Action<ReplayStore>? inspect = null)
    {
        using Replay replay = CreateReplay();
        RestorePoint point = await (await OpenAsync()).ReplayAsync(target, replay, Token);
        inspect?.Invoke(replay.Store);
        return point;
    }

    /// <summary>Replaces the cluster with one that is restored from the archive.</summary>
    /// <param name="from">The archive; null for this world's own.</param>
    public async Task RestoreInPlaceAsync(RestoreTarget target, long minRevision = 0, ArchiveFolder? from = null)
    {
        const string Url = "http://127.0.0.9:2380";
        var options = new RestoreOptions
        {
            Name = "m",
            Members = RestoreOptions.ReadMembers($"m={Url}", "m", Url),
            Token = $"{_name}-restore-{++_restores}",
            DataDirectory = _scratch[$"restored-{_restores}"],
            WalDirectory = "",
            Log = SteppedMember.LogOptions,
            SkipsHashCheck = false,
            BumpRevision = 1000,
            MinRevision = minRevision,
        };
        from ??= Folder;
        ArchiveReader archive = await ArchiveReader.OpenAsync(from, Token);
        await new SnapshotRestore(Disk, options).RunAsync(async file =>
        {
            using var replay = new Replay(from, Plain, Disk, file);
            RestorePoint point = await archive.ReplayAsync(target, replay, Token);
            return new ReplayedFile(replay.SourceSize)
            {
                Origin = archive.OriginOf(point, result: ""),
                Options = new RestoredCluster(archive, point, options).Decide(),
            };
        });
        Cluster.StartFrom(Disk, options.DataDirectory);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (int archiver in _archivers.Keys.ToList())
            await KillAsync(archiver);
        Cluster.Dispose();
        Store.Dispose();
        _scratch.Dispose();
    }

    private (LogArchiver Log, MarkWatcher Marks, ArchiveUpkeep Upkeep) Archiver(int number)
    {
        if (_archivers.TryGetValue(number, out var running))
            return running;
        var archiver = new LogArchiver(Folder, Cluster, Options);
        var marks = new MarkWatcher(Folder, Options);
        return _archivers[number] = (archiver, marks, new ArchiveUpkeep(archiver, marks, Folder, Cluster, Options));
    }

    private async Task TryAsync(Func<CancellationToken, Task> step)
    {
        try
        {
            await step(Token);
        }
        catch (Exception fault) when (fault is IOException or CommandFailedException)
        {
            Log.Add($"failed: {fault.Message}");
        }
    }
}
