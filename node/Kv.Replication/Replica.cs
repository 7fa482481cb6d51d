using System.Diagnostics;
using Kv.Files.Log;
using Kv.Raft;

namespace Kv.Replication;

/// <summary>Connects one member's Raft node to its WAL, store and network. It has no threads: its owner
/// (<see cref="ReplicaLoop"/> or the simulator) calls <see cref="Handle"/> from one thread at a time. Blocking work
/// runs on other threads and reports back through events, so a slow disk never delays a heartbeat.
/// <para>etcd's followers delay their responses until membership changes are applied, so that they do not campaign with
/// an outdated membership. That is unnecessary here. An entry counts as applied only when the apply thread reports it,
/// a node with an unapplied committed change does not campaign (<see cref="RaftNode.Campaign"/>), and a leader applies
/// each change before proposing the next.</para></summary>
public sealed class Replica
{
    private readonly RaftNode _raft;
    private readonly INetwork _network;
    private readonly ILog _log;
    private readonly IStateMachine _store;
    private readonly ReplicaOptions _options;
    private readonly Stack<RaftBatch> _idleTurns = new();
    private readonly TimeoutReasons _reasons;
    private readonly PendingRequests _pending;
    private readonly PendingReads _reads;
    private readonly SnapshotTransferTracker _sends;
    private readonly LogRetention _retention;
    private readonly LogRewriter _rewriter;
    private readonly DiskMonitor _disk;
    private ulong _applied;
    private HardState? _unwrittenState;
    private ulong _committedTerm;
    private ulong _ownTermStart;
    private NodeId _leader;
    private long _ticks;

    public Replica(
        RaftNode raft, INetwork network, ILog log, IStateMachine store, RequestIds ids, ReplicaOptions options)
    {
        _raft = raft;
        _network = network;
        _log = log;
        _store = store;
        _options = options;
        _applied = raft.Applied;
        _reasons = new TimeoutReasons(raft, network, options);
        _pending = new PendingRequests(raft, store.Forwarded, _reasons, options.RequestTicksMax, options.ElectionTicks);
        _reads = new PendingReads(ids, options.RequestTicksMax, options.ReadRetryTicks);
        _sends = new SnapshotTransferTracker((long)(options.SnapshotKept / options.TickInterval));
        _retention = new LogRetention(raft);
        _rewriter = new LogRewriter(raft, log);
        _disk = new DiskMonitor(options);
        View.OnLastEntry(raft.LastEntry);
        View.Rank = raft.Rank;
    }

    /// <summary>The part of this member's state that any thread may read.</summary>
    public ReplicaView View { get; } = new();

    /// <summary>Called once on the Raft thread when this member has applied its own removal. The member runs until its
    /// owner stops it (a second later in etcd), because other members may still need to learn of the removal.
    /// </summary>
    public Action? Removed { get; init; }

    /// <summary>Called on the Raft thread when another member's message conflicts with the local log.</summary>
    public Action<Contradiction>? Contradicted { get; init; }

    /// <summary>Called after each snapshot with the last index dropped from memory. A member that lacks that entry
    /// needs a snapshot.</summary>
    public Action<ulong>? Compacted { get; init; }

    /// <summary>Called on the Raft thread when a disk stalls.</summary>
    public Action<DiskStall>? DiskStalled { get; init; }

    /// <summary>Called on the Raft thread when a stall has ended, with the last that was seen of it.</summary>
    public Action<DiskStall>? DiskRecovered { get; init; }

    private bool IsLogFull => _raft.LogBytes > _options.LogBytesMax;

    public void Handle(ReadOnlySpan<ReplicaEvent> events)
    {
        foreach (ref readonly ReplicaEvent replicaEvent in events)
            Dispatch(replicaEvent);

        // Take the output once for all events, so that entries are written, sent and applied in batches.
        CampaignIfAlone();
        while (DispatchOutput())
            CampaignIfAlone();
        _rewriter.QueueIfCommitted();
        View.Publish(_raft, _applied, _ownTermStart);
    }

    /// <summary>Call it after the last events, and before the WAL is closed. etcd counts only the membership changes
    /// up to the WAL's commit index, so it could otherwise wait for the vote of a removed member.</summary>
    public void RecordCommitIndex()
    {
        if (_unwrittenState is { } state)
            _log.Post(writer => writer.AppendState(new LogState(state.Term, state.Vote.Value, state.Commit)));
    }

    private void Dispatch(in ReplicaEvent replicaEvent)
    {
        switch (replicaEvent.Kind)
        {
            case EventKind.Propose:
                _pending.Propose((Proposal)replicaEvent.Subject!);
                break;
            case EventKind.Persisted:
                OnPersisted((RaftBatch)replicaEvent.Subject!);
                break;
            case EventKind.Applied:
                OnApplied((RaftBatch)replicaEvent.Subject!);
                break;
            case EventKind.Received:
                OnReceived((Message)replicaEvent.Subject!);
                break;
            case EventKind.Tick:
                OnTick();
                break;
            case EventKind.Read:
                _reads.Add((ReadBatch)replicaEvent.Subject!, _raft);
                break;
            case EventKind.ProposeChange:
                _pending.Propose((ConfProposal)replicaEvent.Subject!);
                break;
            case EventKind.ConfApplied:
                OnConfApplied(replicaEvent.Number, (ConfChangeV2)replicaEvent.Subject!);
                break;
            case EventKind.SnapshotTaken:
                OnSnapshotTaken();
                break;
            case EventKind.Transfer:
                _raft.TransferLeader(new NodeId(replicaEvent.Number));
                break;
            case EventKind.Campaign:
                _raft.Campaign();
                break;
            case EventKind.Nothing:
                break;
            default:
                DispatchRare(replicaEvent);
                break;
        }
    }

    private void DispatchRare(in ReplicaEvent replicaEvent)
    {
        switch (replicaEvent.Kind)
        {
            case EventKind.ReceivedSnapshot:
                _raft.Step((Message)replicaEvent.Subject!);
                break;
            case EventKind.SnapshotSent:
                OnSnapshotSent(new NodeId(replicaEvent.Number), isSuccess: true);
                break;
            case EventKind.SnapshotFailed:
                OnSnapshotSent(new NodeId(replicaEvent.Number), isSuccess: false);
                break;
            case EventKind.Unreachable:
                _raft.ReportUnreachable(new NodeId(replicaEvent.Number));
                break;
            case EventKind.Refused:
                _raft.ReportRefused(new NodeId(replicaEvent.Number));
                break;
            case EventKind.Ask:
                ((StatusQuery)replicaEvent.Subject!).Answer(_raft.Status);
                break;
            case EventKind.RewriteBegun:
                _rewriter.OnBegun((LogRewrite)replicaEvent.Subject!);
                break;
            case EventKind.RewriteCommitted:
                ((LogRewrite)replicaEvent.Subject!).IsCommitted = true;
                break;
            case EventKind.SkipTicks:
                SkipTicks(replicaEvent.Number);
                break;
            default:
                throw new UnreachableException($"Unexpected event {replicaEvent.Kind}.");
        }
    }

    private void OnReceived(Message message)
    {
        // Ignore a snapshot message that came without its database file, because there would be nothing to install.
        if (message.Type != MessageType.Snapshot && !LacksRoomFor(message))
            _raft.Step(message);
    }

    // Raft tolerates lost messages, and heartbeats still arrive. A member with nothing left to apply drops nothing,
    // because it may need further entries before it can commit the ones it has.
    private bool LacksRoomFor(Message message)
    {
        if (message.Entries.IsEmpty || !IsLogFull || _raft.Applied >= _raft.Committed)
            return false;

        // A lost proposal is not sent again, so small ones, such as lease revocations, are always taken.
        const int SmallBytes = 4096;
        return message.Type == MessageType.Append
            || (message.Type == MessageType.Propose && message.Entries.Span[0].Bytes > SmallBytes);
    }

    private void OnPersisted(RaftBatch batch)
    {
        if (batch.Rewrite is not null)
            return;
        foreach (Message promise in batch.Output.MessagesAfterPersist)
            _network.Send(promise);

        // Install the snapshot after it is in the WAL, so that the database is never ahead of the WAL, and before Raft
        // hands out later entries.
        if (batch.Output.Snapshot is not null)
            _store.Apply(batch);
        _raft.OnPersisted(batch.Output.WriteNumber);
        Return(batch);
    }

    private void OnApplied(RaftBatch batch)
    {
        _applied = batch.Output.Snapshot is { } snapshot ? snapshot.Id.Index : batch.Output.Committed[^1].Index;
        _raft.OnApplied(_applied);
        _reads.OnApplied(_applied);
        Return(batch);
    }

    private void OnConfApplied(ulong index, ConfChangeV2 change)
    {
        _raft.ApplyConfChange(index, change);
        foreach (ConfChangeSingle single in change.Changes)
        {
            if (single.Type != ConfChangeType.RemoveNode || single.Node != _raft.Id || View.IsRemoved)
                continue;
            View.OnRemoved();
            Removed?.Invoke();
        }
    }

    private void OnTick()
    {
        CheckDisk();
        _raft.ReportUnreachedVoters(CountUnreachedVoters());
        _raft.Tick();
        _ticks++;
        _store.Tick(_ticks * _options.TickInterval);
        _reasons.OnTick();
        _pending.OnTick();
        _reads.OnTick(_raft);
        _sends.Expire(_ticks);
        _retention.OnTick(_options);
        Compact();
    }

    private int CountUnreachedVoters()
    {
        IReadOnlyList<NodeId> voters = _raft.Conf.Voters;
        int count = 0;
        for (int i = 0; i < voters.Count; i++)
        {
            if (voters[i] != _raft.Id && !_network.IsConnected(voters[i], since: TimeSpan.Zero))
                count++;
        }

        return count;
    }

    private void CheckDisk()
    {
        DiskStall? before = _disk.Stall;
        _raft.ReportDisk(_disk.Tick());
        View.Stall = _disk.Stall;
        if (before is null && _disk.Stall is { } stall)
            DiskStalled?.Invoke(stall);
        else if (before is not null && _disk.Stall is null)
            DiskRecovered?.Invoke(before);
    }

    // Advances only Raft's clock. Request timeouts are not affected.
    private void SkipTicks(ulong count)
    {
        for (ulong tick = 0; tick < count && _leader == NodeId.None; tick++)
            _raft.Tick();
    }

    private void OnSnapshotTaken()
    {
        Compact();
        if (_raft.FirstIndex > 1)
            Compacted?.Invoke(_raft.FirstIndex - 1);
    }

    private void OnSnapshotSent(NodeId to, bool isSuccess)
    {
        _sends.End(to, _ticks);
        _raft.ReportSnapshot(to, isSuccess);
    }

    // Applied entries are needed only by members that lack them, because a snapshot is always taken of the current
    // store. Those kept for slow members go when the members catch up.
    private void Compact()
    {
        if (_rewriter.NeedsEntries)
            return;
        ulong applied = _raft.Applied;
        ulong tooMany = applied - Math.Min(applied, _options.CatchUpEntries);
        ulong index = Math.Max(tooMany, _raft.IndexBeforeLastBytes(_options.CatchUpBytesMax));
        if (!IsLogFull)
            index = Math.Min(index, _sends.OldestIndex ?? ulong.MaxValue);
        index = Math.Min(index, _retention.KeptAfter(_options) ?? ulong.MaxValue);
        _raft.Compact(Math.Min(index, applied));
    }

    // A sole voter can campaign at once.
    private void CampaignIfAlone()
    {
        if (_leader == NodeId.None && _raft.Role == RaftRole.Follower && ReplicaView.IsLoneVoter(_raft))
            _raft.Campaign();
    }

    // Takes one output from Raft and dispatches it. Returns false if there was none.
    private bool DispatchOutput()
    {
        RaftBatch batch = _idleTurns.TryPop(out RaftBatch? idle) ? idle : new RaftBatch();
        Output output = batch.Output;
        if (!_raft.TakeOutput(output))
        {
            _idleTurns.Push(batch);
            return false;
        }

        foreach (Message message in output.Messages)
            Send(message);
        foreach (Entry dropped in output.Dropped)
            _pending.OnDropped(dropped);
        foreach (Contradiction contradiction in output.Contradictions)
            Contradicted?.Invoke(contradiction);
        foreach (ReadState state in output.ReadStates)
            _reads.OnReadState(state, _applied, _raft);
        if (output.SoftState is { } soft)
            OnSoftState(soft);

        if (output.Committed is [.., var last] && last.Id.Term != _committedTerm)
        {
            _committedTerm = last.Id.Term;
            _pending.OnTermCommitted();
        }

        // A new commit index need not be durable, so it is written with the next entries instead of on its own.
        _unwrittenState = output.HardState ?? _unwrittenState;
        bool writes = output.WriteNumber != 0;
        bool applies = output.Committed.Count > 0;
        bool installs = output.Snapshot is not null; // once it is persisted
        if (writes)
        {
            batch.HardState = _unwrittenState;
            _unwrittenState = null;
        }

        // Set the reference count before passing the batch to either thread, because the first may finish immediately.
        batch.Holders = (writes ? 1 : 0) + (applies || installs ? 1 : 0);
        if (writes)
            _log.Persist(batch);
        if (applies)
            _store.Apply(batch);
        if (batch.Holders == 0)
            _idleTurns.Push(batch);
        return true;
    }

    private void Send(Message message)
    {
        if (message.Type != MessageType.Snapshot)
            _network.Send(message);
        else if (_sends.TryBegin(message.To, message.Snapshot!.Id.Index))
            _store.TakeSnapshot(message, _network.SendSnapshot);
        else
            _raft.ReportSnapshot(message.To, isSuccess: false); // Raft will retry
    }

    private void OnSoftState(SoftState soft)
    {
        bool leaderChanged = soft.Leader != _leader;
        _leader = soft.Leader;
        _ownTermStart = soft.Role == RaftRole.Leader ? _raft.LastEntry.Index : 0;
        if (leaderChanged && soft.Leader != NodeId.None)
        {
            _reasons.OnLeader();
            _reads.OnLeader(_raft);
            _pending.OnLeader();
        }

        View.OnSoftState(soft, _raft.Term, leaderChanged);
    }

    private void Return(RaftBatch batch)
    {
        batch.Holders--;
        if (batch.Holders == 0)
            _idleTurns.Push(batch);
    }
}
