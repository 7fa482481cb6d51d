using System.Collections.Immutable;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Backup;
using Kv.Primitives;
using Kv.Store;

namespace Kv.Node.Tests.Archives;

/// <summary>One site with its own archive. It runs either a cluster with its archiver, or a standby. This class plays
/// the operator's part: it chooses the owner, and it stops a cluster whose archiver reports a successor.</summary>
/// <param name="numbers">Returns a number that no site has used yet, for IDs and owners.</param>
internal sealed class Site(string name, ArchiveWorld world, Func<int> numbers) : IAsyncDisposable
{
    /// <summary>The only keys that tests write at a site.</summary>
    public static readonly string[] KeyNames = ["k0", "k1", "k2"];

    private bool _isSealed;
    private string? _installedAs;
    private DataLink? _promotion;

    public ArchiveWorld World => world;

    public string ClusterId => $"{world.Cluster.ClusterId:x}";

    public long Revision => world.Cluster.Revision;

    /// <summary>What the archiver has reported last.</summary>
    public ArchiveStatus Status { get; private set; } = new();

    /// <summary>Null while the site runs a cluster.</summary>
    public SteppedStandby? Standby { get; private set; }

    /// <summary>The site whose archive the standby follows. A promoted cluster still names that archive.</summary>
    public Site? Followed { get; private set; }

    /// <summary>The successor for which the operator has stopped the cluster; null if it has not.</summary>
    public string? StoppedBy { get; private set; }

    public bool IsDown { get; private set; }

    /// <summary>Whether the archiver's requests reach the bucket.</summary>
    public bool ReachesBucket { get; set; } = true;

    public bool TakesWrites => Standby is null && !IsDown && !_isSealed && StoppedBy is null;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static ImmutableSortedDictionary<string, string> KeysOf(MvccStore store)
    {
        var keys = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
        foreach (string key in KeyNames)
        {
            if (store.TryGetAt(Encoding.UTF8.GetBytes(key), store.CurrentRevision, out ReadOnlyMemory<byte> found))
                keys = keys.Add(key, Mvccpb.KeyValue.Parser.ParseFrom(found.Span).Value.ToStringUtf8());
        }

        return keys;
    }

    /// <summary>Lets the site's standby or archiver do what is due.</summary>
    public async Task StepAsync()
    {
        if (IsDown)
            return;
        if (Standby is not null)
        {
            await Standby.StepAsync();
            return;
        }

        world.Cluster.Pass(seconds: 0);
        world.Store.Asked = ReachesBucket ? null : (_, _) => throw new IOException("the bucket cannot be reached");
        await world.StepAsync();
        await world.KeepUpAsync();
        ArchiveStatus report = await world.ReportAsync();

        // The operator remembers the promotion after retention has deleted its record.
        _promotion = report.Promotion ?? _promotion;
        Status = report with { Promotion = _promotion };
        world.Store.Asked = null;
        StoppedBy = Status.ReplacedBy ?? (Status.Replaced == false ? null : StoppedBy);
    }

    /// <param name="value">Null to delete the key, which must exist.</param>
    public void Write(string key, string? value)
    {
        long before = Revision;
        var bytes = ByteString.CopyFromUtf8(key);
        world.Cluster.Propose(value is null
            ? new() { DeleteRange = new DeleteRangeRequest { Key = bytes } }
            : new() { Put = new PutRequest { Key = bytes, Value = ByteString.CopyFromUtf8(value) } });
        Assert.Equal(before + 1, Revision);
    }

    public void Seal(string seal)
    {
        world.Cluster.Propose(new() { Alarm = Seals.Request(seal, isSealed: true) });
        _isSealed = true;
    }

    /// <summary>Stops the site's processes, and keeps its volumes.</summary>
    public async Task LoseAsync()
    {
        IsDown = true;
        Standby?.Crash();
        await world.KillAsync();
    }

    public void Return() => IsDown = false;

    /// <summary>Deletes the cluster with its volumes, and installs an empty one that has a new ID and owner.</summary>
    public async Task InstallAsync()
    {
        int number = numbers();
        world.Cluster.StartEmpty(seed: number, clusterId: 0xe000 + (ulong)number);
        await BeginAsNewAsync();
        _installedAs = world.Options.Owner;
    }

    /// <summary>Reads the archive's folder, as the operator does before a cluster forms empty.</summary>
    public Task<FolderPast> InspectAsync() => FolderPast.ReadAsync(world.Folder, world.Folder, world.Options, Token);

    /// <summary>Lets the operator forget the successor, and that the site has been a standby since it was installed.
    /// </summary>
    public Task LoseStatusAsync()
    {
        world.Options = world.Options with { Owner = _installedAs };
        StoppedBy = null;
        return RestartArchiverAsync();
    }

    /// <summary>Rebuilds the cluster from its leader alone, at a higher revision.</summary>
    public void RecoverQuorum() => world.Cluster.Force(world.Cluster.Leader!.Id.Value, minRevision: Revision + 1000);

    /// <summary>Deletes the cluster, and installs one with a new owner that is bootstrapped from an archive.</summary>
    public async Task InstallFromAsync(ArchiveFolder archive, RestoreTarget target)
    {
        await world.RestoreInPlaceAsync(target, from: archive);
        await BeginAsNewAsync();
        _installedAs = world.Options.Owner;
    }

    /// <param name="archive">Null for the site's own archive.</param>
    public async Task RestoreAsync(RestoreTarget target, ArchiveFolder? archive = null)
    {
        await world.RestoreInPlaceAsync(target, minRevision: Revision + 1, archive);
        _isSealed = false;
        await RestartArchiverAsync();
    }

    /// <summary>Sets the site's cluster aside if it has one, and begins to follow a site on a new volume.</summary>
    public async Task FollowAsync(Site source, int? timeline = null)
    {
        await world.KillAsync();
        Standby?.Dispose();
        Standby = new SteppedStandby(source.World, seed: numbers()) { Timeline = timeline };
        (Followed, ReachesBucket) = (source, true);
    }

    /// <summary>Restarts the standby on its volume, with a timeline to follow.</summary>
    public void NameTimeline(int timeline)
    {
        Standby!.Crash();
        Standby.Timeline = timeline;
    }

    /// <summary>Promotes the standby, and marks its source as replaced.</summary>
    /// <param name="seal">Null to force the promotion.</param>
    /// <returns>What the promotion reports.</returns>
    public async Task<string> PromoteAsync(string? seal)
    {
        StandbyStatus held = Standby!.Status;
        string result = await Standby.PromoteAsync(seal);
        world.Cluster.StartFrom(Standby.Disk, SteppedStandby.Data);
        Standby.Dispose();
        Standby = null;
        await BeginAsNewAsync();

        // These are the marks that 'archive mark-replaced' writes.
        (ArchiveFolder source, IBackupFormats? keys) = (Followed!.World.Folder, world.Options.Formats);
        ReplacementMark Signed(ReplacementMark mark) => keys is null ? mark : mark.Sign(keys, "", source.Url);
        SourceMarker marker = await SourceMarker.OpenAsync(source, keys, held.ClusterId!, Token);
        await marker.WriteAsync(Signed(marker.Blank with { ReplacedBy = ClusterId, Revision = held.Revision }), Token);
        if (marker.LaterLife is { } later)
            await later.WriteAsync(Signed(later.Blank with { ReplacedBy = ClusterId }), Token);
        return result;
    }

    /// <summary>Replays to a target as the Job of a restore or an undo does. It tries the site's own archive first, and
    /// the followed one if the moment may be from before the promotion.</summary>
    public async Task<Replayed> ReplayAsync(RestoreTarget target)
    {
        target = target with { ClusterId = ClusterId, ClusterRevision = Revision };
        try
        {
            return await ReplayAsync(world.Folder, target);
        }
        catch (CommandFailedException failure) when (
            failure.Reason == nameof(JobFailure.NotInArchive) && Followed is not null)
        {
            var earlier = new EarlierCluster(Status.Promotion?.ClusterId, Status.Promotion?.Revision);
            return await ReplayAsync(Followed.World.Folder, target.In(earlier));
        }
    }

    public async Task<Replayed> ReplayAsync(ArchiveFolder archive, RestoreTarget target)
    {
        using Replay replay = world.CreateReplay(archive);
        RestorePoint point = await (await ArchiveReader.OpenAsync(archive, Token)).ReplayAsync(target, replay, Token);
        return new Replayed(archive, target, point, KeysOf(replay.Store.Parts.Kv));
    }

    public async Task RestartArchiverAsync()
    {
        await world.KillAsync();
        world.Options = world.Options with { ClusterId = ClusterId };
        Status = new();
    }

    public override string ToString() => name;

    public ValueTask DisposeAsync()
    {
        Standby?.Dispose();
        return world.DisposeAsync();
    }

    private Task BeginAsNewAsync()
    {
        world.Options = world.Options with { Owner = $"{name}-{numbers()}" };
        (StoppedBy, _isSealed, _promotion) = (null, false, null);
        return RestartArchiverAsync();
    }
}

/// <summary>What a replay has found, and the archive and target with which a restore finds the same.</summary>
internal sealed record Replayed(
    ArchiveFolder Archive, RestoreTarget Target, RestorePoint Point, ImmutableSortedDictionary<string, string> Keys);
