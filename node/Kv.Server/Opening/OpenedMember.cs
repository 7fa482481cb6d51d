using Kv.Backup;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Primitives;
using Kv.Replication;
using Kv.Server.Configuration;
using Kv.Server.Heap;
using Kv.Server.Observers;
using Kv.Server.Pacing;
using Kv.Store;
using Kv.Store.Leases;
using Kv.Tools.DataFiles;

namespace Kv.Server.Opening;

/// <summary>A member's opened and recovered files, and the store in them. At this stage only the lanes are running, and
/// they are idle.</summary>
internal sealed class OpenedMember : IDisposable
{
    private readonly IDisk _disk;

    private OpenedMember(IDisk disk, MemberFiles files, MemberLanes lanes, OpenedLog log, StoreParts store)
    {
        _disk = disk;
        Holds = new LogHolds(disk, files);
        Marks = new MemberMarks(disk, files);
        Files = files;
        Lanes = lanes;
        Log = log;
        Store = store;
    }

    public MemberFiles Files { get; }

    public MemberLanes Lanes { get; }

    public OpenedLog Log { get; }

    public StoreParts Store { get; }

    /// <summary>Makes the member's background work yield to its clients.</summary>
    public required UpkeepPacer Pacer { get; init; }

    public required CompactionPace CompactionPace { get; init; }

    public DiskActivity? Disk => _disk.Activity;

    public LogHolds Holds { get; }

    public MemberMarks Marks { get; }

    /// <summary>What the data directory records about the restore or promotion that has created the cluster; see
    /// <see cref="RestoreOrigin.FindLink"/>. The file is read only when an archiver first asks.</summary>
    public string Origin => field ??= RestoreOrigin.FindLink(_disk, Files.Root, ClusterId);

    /// <inheritdoc cref="FoundingRecord.Find"/>
    public string Founding => field ??= FoundingRecord.Find(_disk, Files, ClusterId);

    public ulong MemberId => Log.Contents.Metadata.NodeId;

    public ulong ClusterId => Log.Contents.Metadata.ClusterId;

    /// <summary>Opens the member in the data directory, or creates a new one there.</summary>
    /// <param name="logSummary">The existing WAL, if the member has run before.</param>
    /// <param name="joined">The existing cluster that a new member joins; null for a new cluster.</param>
    /// <exception cref="CorruptDataException">The files are damaged or inconsistent with each other.</exception>
    /// <exception cref="BootstrapException">The files contain API v2 keys.</exception>
    /// <exception cref="IOException">The disk failed, or another process has the files open.</exception>
    public static OpenedMember Open(
        IDisk disk,
        NodeConfiguration configuration,
        LogSummary? logSummary,
        JoinedCluster? joined,
        ITokens tokens,
        MemberLanes lanes,
        NodeDiagnostics diagnostics)
    {
        var logOptions = new LogOptions(Observer: new LogObserver(diagnostics.Metrics.Disk, diagnostics.Log))
        {
            ZeroedAheadBytes = 128 * 1024,
        };
        StorageSettings storage = configuration.Storage;
        MemberFiles files = storage.Files;
        LogSummary summary = logSummary ?? CreateLog(disk, files, configuration, joined, logOptions);
        if (logSummary is not null && TryRaiseRevision(disk, configuration, diagnostics))
            summary = LogReader.Summarize(disk, files.Log);
        long start = TimeProvider.System.GetTimestamp();
        var options = new BackendOptions
        {
            CommitLane = lanes.Commit,
            Pages = new PageFileOptions
            {
                Observer = new CommitObserver(diagnostics.Metrics.Disk),
                CacheBytes = HeapLimit.Bytes / 4 * 3, // the rest is for the key index
            },
            BatchInterval = storage.BatchInterval,
            EarlyCommitBytes = storage.EarlyCommitBytes,
            BatchOperationsMax = storage.BatchOperationsMax,
        };
        Backend backend = new StartupDefragmentation(disk, storage.DefragThresholdBytes, diagnostics)
            .Open(files.PageFile, HeapLimit.Fitted(options, MemoryLimits.Fit));
        Logging.Log.OpenedBackend(diagnostics.Log, files.PageFile, TimeProvider.System.GetElapsedTime(start));
        OpenedLog? opened = null;
        try
        {
            RequireOwnLog(configuration, summary.Metadata.NodeId, backend);
            opened = MemberLog.Open(disk, files, summary, backend, logOptions);
            new V2KeysGuard(configuration.Bootstrap.DropsV2Keys).RequireNone(opened.V2Keys, files.Root);
            if (opened.Repairs.Count > 0)
                Logging.Log.RepairedMembers(diagnostics.Log, files.PageFile, opened.Repairs);
            if (opened.Contents.TornTail is { } torn)
                Logging.Log.RepairedLog(diagnostics.Log, torn.Place.ToString(), torn.Place.Offset);
            if (logSummary is not null && configuration.Bootstrap.ForcesNewCluster)
                opened = ForceAlone(opened, backend, configuration, diagnostics);
            var pacer = new UpkeepPacer(() => backend.ConsistentIndex, storage.QuotaBytes ?? 0, TimeProvider.System);
            var pace = new CompactionPace(pacer, () => backend.UsedBytes, new RuntimeHeap());
            StoreParts store = OpenStore(configuration, backend, tokens, lanes, pace, diagnostics);
            return new OpenedMember(disk, files, lanes, opened, store) { Pacer = pacer, CompactionPace = pace };
        }
        catch (CorruptDataException)
        {
            // A repair needs the files' locks.
            opened?.Writer.Dispose();
            backend.Dispose();
            throw;
        }
    }

    public LogFeedCursor OpenFeed(ulong first, TimeMarks marks) => new(_disk, Files, first, marks);

    public void Dispose() => Store.Backend.Dispose();

    private static LogSummary CreateLog(
        IDisk disk, MemberFiles files, NodeConfiguration configuration, JoinedCluster? joined, LogOptions options)
    {
        if (joined is null)
        {
            ClusterMember[] members =
                MemberIdentity.ToMembers(configuration.Bootstrap.Members, configuration.Bootstrap.Token);
            LogSummary created = MemberIdentity.CreateLog(disk, files, members, configuration.Member.Name, options);
            if (!disk.FileExists(files.PageFile))
                FoundingRecord.Save(disk, files, created.Metadata.ClusterId);
            return created;
        }

        return MemberLog.Create(
            disk, files, new LogMetadata(joined.MemberId, joined.ClusterId), members: [], options);
    }

    // A stale flag alone is harmless, so both the name and the URL must be another member's.
    private static void RequireOwnLog(NodeConfiguration configuration, ulong owner, Backend backend)
    {
        using var store = StoreSnapshot.Begin(backend);
        string name = configuration.Member.Name;
        if (!configuration.Bootstrap.ForcesNewCluster && store.Members.Find(owner) is { } found
            && found.Name != name && !IsHere(found)
            && store.Members.Members.Any(member => member.Name == name && IsHere(member)))
        {
            throw new BootstrapException(
                $"the WAL {configuration.Storage.Files.Log} belongs to member {found.Name}, but --name and the "
                + $"peer URL are those of member {name}. Check these flags, --data-dir and --wal-dir");
        }

        bool IsHere(ClusterMember member) => member.PeerUrls.Intersect(PeerUrlsOf(configuration)).Any();
    }

    private static bool TryRaiseRevision(IDisk disk, NodeConfiguration configuration, NodeDiagnostics diagnostics)
    {
        if (configuration.Bootstrap is not { ForcesNewCluster: true, MinRevision: > 0 } bootstrap)
            return false;
        MemberFiles files = configuration.Storage.Files;
        var restore = new ForcedRestore(disk, files, PeerUrlsOf(configuration))
        {
            CheckV2Keys = keys => new V2KeysGuard(bootstrap.DropsV2Keys).RequireNone(keys, files.Root),
            MinAuthRevision = bootstrap.MinAuthRevision,
        };
        if (!restore.Run(bootstrap.MinRevision))
            return false;
        Logging.Log.RaisedRevision(diagnostics.Log, bootstrap.MinRevision);

        // The index that the restore has loaded must not stay in memory beside the member's own.
        GC.Collect();
        return true;
    }

    private static string[] PeerUrlsOf(NodeConfiguration configuration) =>
        [.. configuration.Member.AdvertisePeerUrls.Select(url => url.ToString())];

    private static OpenedLog ForceAlone(
        OpenedLog opened, Backend backend, NodeConfiguration configuration, NodeDiagnostics diagnostics)
    {
        var members = new MembershipStore(backend);
        OpenedLog forced = ForcedCluster.Make(opened, members, PeerUrlsOf(configuration));
        LogMetadata metadata = opened.Contents.Metadata;
        Logging.Log.ForcedAlone(
            diagnostics.Log,
            MemberIds.ToText(metadata.NodeId),
            MemberIds.ToText(metadata.ClusterId),
            forced.State.HardState.Commit);
        return forced;
    }

    private static StoreParts OpenStore(
        NodeConfiguration configuration,
        Backend backend,
        ITokens tokens,
        MemberLanes lanes,
        CompactionPace pace,
        NodeDiagnostics diagnostics)
    {
        long start = TimeProvider.System.GetTimestamp();
        var leases = new LeaseStore(backend, MinimalLease(configuration.Timing));
        var compactions = new CompactionOptions
        {
            StepRows = configuration.Compaction.BatchRevisions,
            Pace = pace,
            Observer = new CompactionObserver(
                diagnostics.Metrics.Mvcc.Compaction, backend, TimeProvider.System, diagnostics.Log),
        };
        (var alarms, var members, var auth) =
            (new AlarmStore(backend), new MembershipStore(backend), new AuthStore(backend));

        // The keys come last, because a compaction may resume at once, and nothing may fail after that.
        var yielding = new YieldingLane(lanes.Compaction, TimeProvider.System, pause => Thread.Sleep(pause));
        var kv = MvccStore.Open(backend, leases, yielding, compactions);
        HeapLimit.Fitted(kv, MemoryLimits.Fit);
        Logging.Log.RestoredStore(diagnostics.Log, kv.CurrentRevision, TimeProvider.System.GetElapsedTime(start));
        Logging.Log.RestoredIndex(diagnostics.Log, backend.ConsistentIndex);
        return new StoreParts(backend, kv, leases, alarms, members, auth, tokens);
    }

    // The minimum TTL is 1.5 election timeouts, so that a lease survives until a new leader can renew it.
    private static long MinimalLease(TimingSettings timing) => (long)Math.Ceiling(1.5 * timing.Election.TotalSeconds);
}
