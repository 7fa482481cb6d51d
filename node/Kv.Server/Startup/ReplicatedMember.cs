using Kv.Files.Log;
using Kv.Primitives;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Configuration;
using Kv.Server.Consensus;
using Kv.Server.Heap;
using Kv.Server.Leaders;
using Kv.Server.Logging;
using Kv.Server.Observers;
using Kv.Server.Opening;
using Kv.Server.Tracing;
using Kv.Store;

namespace Kv.Server.Startup;

/// <summary>A running replica: Raft, its event loop, the log lane and the apply lane, wired together.</summary>
internal sealed class ReplicatedMember : IDisposable
{
    private static readonly TimeSpan ReadRetry = TimeSpan.FromMilliseconds(500);

    private readonly ReplicaLoop _loop;
    private readonly LogLane _logLane;
    private readonly MemberLanes _lanes;

    public ReplicatedMember(
        OpenedMember member,
        Inbox inbox,
        INetwork network,
        SnapshotFiles snapshots,
        NodeConfiguration configuration,
        Action onRemoved,
        Action<string, Exception> onFault,
        NodeDiagnostics diagnostics)
    {
        _lanes = member.Lanes;
        TimingSettings timing = configuration.Timing;
        Inbox = inbox;
        _logLane = new LogLane(new RaftBatchWriter(member.Log.Writer, snapshots), Inbox, onFault, new AppendSpans());
        var checkpoints = new Checkpoints(
            snapshots,
            member.Store,
            _logLane,
            Inbox,
            HeapLimit.Fitted(ToCheckpoints(configuration.Storage), MemoryLimits.Fit),
            new CheckpointObserver(diagnostics, member.MemberId, configuration.Storage.SnapshotEntries))
        {
            Hold = () => FindHold(member),
        };
        checkpoints.StartFrom(member.Log.Contents.From.Index);
        IApplyObserver observer =
            new ApplyObserver(diagnostics.Metrics, member.Store, timing.SlowApply, diagnostics.Log);
        if (configuration.Compaction.CompactsBeforeFull)
            observer = HistoryMonitor = new HistoryMonitor(member.Store.Kv, observer);
        QuotaMonitor = new QuotaMonitor(member.Store, configuration.Storage.QuotaBytes ?? 0, observer);
        member.Store.Members.Reconfigured =
            new MembershipReporter(member.ClusterId, member.MemberId, diagnostics.Log).OnReconfigured;
        RaftOptions raftOptions = HeapLimit.Fitted(ToRaft(member.MemberId, timing, diagnostics), MemoryLimits.Fit);
        var raft = new RaftNode(raftOptions, member.Log.State);
        raft.Rank.Changed = (succession, voter) => SuccessionLog.Write(diagnostics.Log, succession, voter);
        var applier = new EntryApplier(
            member.Lanes.Apply,
            Inbox,
            member.Store,
            new Applier(member.Store, member.ClusterId, member.MemberId),
            member.Log.State.Conf,
            checkpoints,
            snapshots,
            QuotaMonitor);
        var ids = new RequestIds(member.MemberId, TimeProvider.System.GetUtcNow());
        var timed = new HeartbeatMonitor(
            network, timing.Heartbeat, diagnostics.Metrics.Server.Role, TimeProvider.System, diagnostics.Log);
        var options = HeapLimit.Fitted(ToReplica(configuration) with { Disk = member.Disk }, MemoryLimits.Fit);
        Contradicted = new ContradictionReporter(diagnostics, TimeProvider.System).OnFound;
        var replica = new Replica(raft, timed, _logLane, applier, ids, options)
        {
            Removed = onRemoved,
            Contradicted = found => Contradicted(found),
            Compacted = index => Log.CompactedRaftLogs(diagnostics.Log, index),
            DiskStalled = stall => DiskLog.Stalled(diagnostics.Log, stall.Operation, stall.Path, stall.Blocked),
            DiskRecovered = stall => DiskLog.Recovered(diagnostics.Log, stall.Operation, stall.Path, stall.Blocked),
        };
        (View, States) = (replica.View, applier.States);
        _loop = new ReplicaLoop(replica, Inbox, TimeProvider.System, timing.Heartbeat, onFault);
    }

    /// <summary>Runs on the Raft thread. Add to it only before the start.</summary>
    public Action<Contradiction> Contradicted { get; set; }

    public Inbox Inbox { get; }

    public ReplicaView View { get; }

    public AppliedStates States { get; }

    public QuotaMonitor QuotaMonitor { get; }

    /// <summary>Null without <c>--compact-before-full</c>.</summary>
    public HistoryMonitor? HistoryMonitor { get; }

    public LogLane Wal => _logLane;

    public void Start() => _loop.Start();

    /// <summary>Stops the lanes, producers before their consumers. Entries already in the WAL are kept.</summary>
    public void Dispose()
    {
        _loop.Dispose();
        _logLane.Dispose();
        _lanes.Dispose();
    }

    // The disk must keep room for a snapshot from the leader, and for what is written until the next purge.
    private static HeldLog? FindHold(OpenedMember member) => member.Holds.Find(
        TimeProvider.System.GetUtcNow(),
        () => DiskSpaceCheck.FreeBytesAt(member.Files.Log) - member.Store.Backend.FileBytes - (512L << 20));

    private static RaftOptions ToRaft(ulong memberId, TimingSettings timing, NodeDiagnostics diagnostics) => new()
    {
        Id = new NodeId(memberId),
        Random = new Random(),
        ElectionTicks = timing.ElectionTicks,
        PreVote = timing.HasPreVote,
        Priority = timing.LeaderPriority,
        Trace = RaftDebugLog.IfEnabled(diagnostics.Log),
    };

    private static ReplicaOptions ToReplica(NodeConfiguration configuration) => new(
        configuration.Timing.Heartbeat,
        RequestTicksMax: (int)(configuration.Timing.RequestTimeout / configuration.Timing.Heartbeat),
        ReadRetryTicks: Math.Max(1, (int)(ReadRetry / configuration.Timing.Heartbeat)),
        CatchUpEntries: (ulong)configuration.Storage.CatchUpEntries)
    {
        ElectionTicks = configuration.Timing.ElectionTicks,
    };

    private static CheckpointOptions ToCheckpoints(StorageSettings storage) => new(
        (ulong)storage.SnapshotEntries, storage.LogFilesMax ?? 0, storage.SnapshotFilesMax ?? 0);
}
