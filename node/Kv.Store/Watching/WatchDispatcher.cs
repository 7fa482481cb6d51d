namespace Kv.Store.Watching;

/// <summary>Routes changes to watchers and answers watch requests. A watcher is live (synced, in etcd's terms) if it
/// has all events up to the hub's revision. It falls behind if its stream is full or it starts in the past, and then
/// reads history until it catches up. One thread at a time runs all this, so no event can be missed during that
/// switch.</summary>
internal sealed class WatchDispatcher
{
    public const string RangeIsEmpty = "mvcc: watcher range is empty";
    public const string IdIsTaken = "mvcc: duplicate watch ID provided on the WatchStream";
    public const string TooManyWatchers = "etcdserver: too many watchers";

    // Staged events are delivered when they reach this size, so that a full stream is detected early.
    private const long StagedCostMax = 256 * 1024;

    private readonly IHistory _history;
    private readonly WatchLimits _limits;
    private readonly WatchCounters _counters;
    private readonly ProgressSchedule _schedule;
    private readonly WatcherIndex _live;
    private readonly CatchUp _catchUp;
    private readonly Suspensions _suspensions;
    private readonly Delivery _delivery;
    private readonly List<WatchStream> _streams = [];
    private readonly List<Watcher> _moved = [];
    private long _revision;
    private long _weight;
    private int _lostInterest;

    public WatchDispatcher(IHistory history, WatchLimits limits, WatchCounters counters, Random random, long revision)
    {
        _history = history;
        _limits = limits;
        _counters = counters;
        _schedule = new ProgressSchedule(limits, random);
        _live = new WatcherIndex(history, limits);
        _catchUp = new CatchUp(history, limits);
        _suspensions = new Suspensions(_live, _catchUp, counters);
        _delivery = new Delivery(counters);
        _revision = revision;
    }

    public IWatchTrace? Trace { get; set; }

    public bool HasWatchersToCatchUp => _catchUp.Count > 0;

    /// <summary>Returns the number of watchers removed since the last call. The hub stops queueing changes when none
    /// remain.</summary>
    public int TakeRemovedCount()
    {
        int lost = _lostInterest;
        _lostInterest = 0;
        return lost;
    }

    public void OnPublished(long revision, ReadOnlySpan<Change> changes)
    {
        Invariant.Require(revision == _revision + 1);
        foreach (ref readonly Change change in changes)
            _live.Stage(change);
        _revision = revision;
        if (_live.StagedCost >= StagedCostMax)
            Deliver();
    }

    public void OnRequest(long revision, HubRequest request)
    {
        Deliver();

        // While there are no watchers, no changes are published, so requests carry the current revision.
        if (request is not HubRequest.Skip)
            _revision = Math.Max(_revision, revision);

        switch (request)
        {
            case HubRequest.Create create:
                OnCreate(create);
                create.Stream.OnAnswered();
                break;
            case HubRequest.Cancel cancel:
                OnCancel(cancel.Stream, cancel.WatchId);
                cancel.Stream.OnAnswered();
                break;
            case HubRequest.Progress progress:
                OnProgress(progress.Stream);
                progress.Stream.OnAnswered();
                break;
            case HubRequest.Room room:
                OnRoom(room.Stream);
                break;
            case HubRequest.End end:
                end.Stream.State.HasEndedRequests = true;
                FinishIfSilent(end.Stream);
                break;
            case HubRequest.Close close:
                OnClose(close.Stream);
                break;
            case HubRequest.CheckRights check:
                check.OnBegun();
                OnRightsChanged();
                break;
            case HubRequest.Recheck recheck:
                OnRecheck(recheck.Stream, recheck.Watchers);
                break;
            case HubRequest.Tick tick:
                OnTick(tick.Now);
                break;
            case HubRequest.Skip skip:
                OnSkip(skip.Revision);
                break;
        }
    }

    /// <summary>Delivers the staged events. Watchers whose streams are full fall behind and wait for room.</summary>
    public void Deliver()
    {
        if (_live.StagedCost == 0)
            return;
        _delivery.DeliverTo(_live.TakeStaged(), from: 0, _revision);
        foreach (Watcher refused in _delivery.Refused)
        {
            _live.Remove(refused);
            Report(WatcherChange.StreamFull, refused);
            _counters.AddSlowWatchers(1);
        }

        KeepRefusedWaiting();
    }

    /// <summary>Runs one catch-up step for the watchers that are behind.</summary>
    public void CatchUp()
    {
        if (_catchUp.Count == 0)
            return;

        long compactRevision = _history.CompactRevision;
        _catchUp.TakeLost(compactRevision, _moved);
        foreach (Watcher lost in _moved)
        {
            lost.State = WatcherState.Lost;
            Report(WatcherChange.Compacted, lost);
            _lostInterest++;
            _counters.AddSlowWatchers(-1);
            _delivery.DeliverTo(lost.Stream, WatchNotice.Compacted(lost.Id, compactRevision));
            lost.Stream.State.LostCount++;
            FinishIfSilent(lost.Stream);
        }

        _moved.Clear();
        if (_catchUp.Count == 0)
            return;

        _catchUp.Step(_revision, _delivery, _moved, isMemoryShort: !_limits.Memory.Events.IsPlentiful);
        KeepRefusedWaiting();
        foreach (Watcher arrived in _moved)
        {
            arrived.State = WatcherState.Live;
            _live.Add(arrived);
            Report(WatcherChange.CaughtUp, arrived);
            _counters.AddSlowWatchers(-1);
        }

        foreach (Watcher arrived in _moved)
            SendPendingProgress(arrived.Stream);
        _moved.Clear();
    }

    public void WakeConsumers() => _delivery.WakeConsumers();

    private void OnCreate(HubRequest.Create request)
    {
        WatchStream stream = request.Stream;
        WatchCreate create = request.Watcher;
        if (request.Refusal is { } refusal)
            Refuse(stream, refusal);
        else if (create.StartRevision < 0)
            Refuse(stream, KvErrorTable.Text(KvError.Compacted));
        else if (create.Range.IsEmpty)
            Refuse(stream, RangeIsEmpty);
        else if (create.WatchId != 0 && stream.State.Watchers.ContainsKey(create.WatchId))
            Refuse(stream, IdIsTaken);
        else if (stream.IsClosed || stream.IsFinished)
            _lostInterest++;
        else if (_weight + WeightOf(create) > _limits.WatchersMax || !stream.HasRoomForWatcher)
            RefuseAtLimit(stream);
        else
            Add(stream, create);
    }

    private void OnRightsChanged()
    {
        foreach (WatchStream stream in _streams)
        {
            _suspensions.Check(stream, stream.State.Watchers.Values, _revision);
            SendPendingProgress(stream);
        }
    }

    private void OnRecheck(WatchStream stream, List<Watcher> suspension)
    {
        List<(Watcher Watcher, KvError Denial)> denied = _suspensions.Recheck(stream, suspension, _revision);
        if (denied.Count == 0 || stream.Rights is not { } rights)
        {
            SendPendingProgress(stream);
            return;
        }

        // The client already knows that a watcher whose history was compacted has ended.
        bool areAll = denied.Count == stream.State.Watchers.Count - stream.State.LostCount;
        if (rights.EndsStream(areAll))
            EndStream(stream, denied[0].Denial, hadOtherWatchers: !areAll);
        else
            CancelDenied(stream, rights, denied);
    }

    private void EndStream(WatchStream stream, KvError denial, bool hadOtherWatchers)
    {
        (stream.Denial, stream.HadOtherWatchers) = (denial, hadOtherWatchers);
        foreach (Watcher watcher in stream.State.Watchers.Values)
        {
            // A client resumes a watcher from the last revision that it has seen. For a quiet watcher, that revision
            // may have been compacted long ago, so the watcher gets the current one first.
            if (watcher.State == WatcherState.Live && watcher.Request.StartRevision <= _revision)
                _delivery.DeliverTo(stream, WatchNotice.Progress(watcher.Id, _revision));
            Forget(watcher);
        }

        stream.State.Watchers.Clear();
        stream.Finish();
    }

    private void CancelDenied(WatchStream stream, IWatchRights rights, List<(Watcher Watcher, KvError Denial)> denied)
    {
        foreach ((Watcher watcher, KvError denial) in denied)
        {
            stream.State.Watchers.Remove(watcher.Id);
            Forget(watcher);
            long complete = Math.Min(watcher.Next - 1, _revision);
            _delivery.DeliverTo(stream, WatchNotice.Denied(watcher.Id, complete, rights.Describe(denial)));
        }

        SendPendingProgress(stream);
        FinishIfSilent(stream);
    }

    private static int WeightOf(WatchCreate request) =>
        1 + ((request.Range.Key.Length + request.Range.RangeEnd.Length) / 1024);

    private void RefuseAtLimit(WatchStream stream)
    {
        _counters.CountRefusal();
        Refuse(stream, TooManyWatchers);
    }

    private void Refuse(WatchStream stream, string reason)
    {
        _lostInterest++;
        _delivery.DeliverTo(stream, WatchNotice.Refused(_revision, reason));
    }

    private void Add(WatchStream stream, WatchCreate request)
    {
        StreamState state = stream.State;
        long id = request.WatchId != 0 ? request.WatchId : state.ChooseId();
        var watcher = new Watcher(stream, id, request)
        {
            Next = request.StartRevision != 0 ? request.StartRevision : _revision + 1,
        };
        state.Watchers.Add(id, watcher);
        state.HasHadWatchers = true;
        _weight += WeightOf(request);
        _counters.AddWatchers(1);
        _delivery.DeliverTo(stream, WatchNotice.Created(id, _revision));
        if (watcher.Next > _revision)
        {
            _live.Add(watcher);
        }
        else
        {
            _catchUp.Add(watcher);
            Report(WatcherChange.StartedInHistory, watcher);
            _counters.AddSlowWatchers(1);
        }

        if (request.ProgressNotify)
            _schedule.Start(state);
        if (state.ListIndex is null)
        {
            state.ListIndex = _streams.Count;
            _streams.Add(stream);
        }

        // The rights may have changed since the caller checked them.
        _suspensions.Check(stream, [watcher], _revision);
    }

    private void OnCancel(WatchStream stream, long watchId)
    {
        if (!stream.State.Watchers.Remove(watchId, out Watcher? watcher))
            return;
        Forget(watcher);
        _delivery.DeliverTo(stream, WatchNotice.Canceled(watchId, _revision));
        SendPendingProgress(stream);
    }

    private static void FinishIfSilent(WatchStream stream)
    {
        if (stream.State.HasEndedRequests && stream.State.LostCount == stream.State.Watchers.Count)
            stream.Finish();
    }

    private void OnClose(WatchStream stream)
    {
        StreamState state = stream.State;
        if (state.IsClosed)
            return;
        state.IsClosed = true;
        _counters.AddStreams(-1);
        foreach (Watcher watcher in state.Watchers.Values)
            Forget(watcher);
        state.Watchers.Clear();
        stream.OnDropped();

        if (state.ListIndex is { } index)
        {
            WatchStream last = _streams[^1];
            _streams[index] = last;
            last.State.ListIndex = index;
            _streams.RemoveAt(_streams.Count - 1);
        }
    }

    private void Forget(Watcher watcher)
    {
        switch (watcher.State)
        {
            case WatcherState.Live:
                _live.Remove(watcher);
                break;
            case WatcherState.Behind:
                _catchUp.Remove(watcher);
                break;
        }

        _weight -= WeightOf(watcher.Request);
        _counters.AddWatchers(-1);
        if (watcher.State is WatcherState.Behind or WatcherState.Waiting or WatcherState.Suspended)
            _counters.AddSlowWatchers(-1);
        if (watcher.State == WatcherState.Lost)
            watcher.Stream.State.LostCount--;
        else
            _lostInterest++;
    }

    /// <summary>Answers a progress request if all of the stream's watchers are up to date. If some are behind, the
    /// answer is sent when they catch up; etcd would drop the request.</summary>
    private void OnProgress(WatchStream stream)
    {
        StreamState state = stream.State;
        state.HasPendingProgress = false;
        if (state.Watchers.Count == 0 || state.LostCount > 0)
            return;
        bool someStartLater = false;
        foreach (Watcher watcher in state.Watchers.Values)
        {
            state.HasPendingProgress |= watcher.State != WatcherState.Live;
            someStartLater |= watcher.Request.StartRevision > _revision;
        }

        if (state.HasPendingProgress)
            return;
        if (!someStartLater)
            _delivery.DeliverTo(stream, WatchNotice.Progress(WatchNotice.NoWatcher, _revision));
        else if (stream.Outbox.Notices < _limits.RequestsMax)
            NotifyStarted(stream);
    }

    // A client resumes every watcher from a revision that it gets for the whole stream. A watcher that starts later
    // would then get events from before its start, so the others get one answer each.
    private void NotifyStarted(WatchStream stream)
    {
        foreach (Watcher watcher in stream.State.Watchers.Values)
        {
            if (watcher.Request.StartRevision <= _revision)
                _delivery.DeliverTo(stream, WatchNotice.Progress(watcher.Id, _revision));
        }
    }

    private void SendPendingProgress(WatchStream stream)
    {
        if (stream.State.HasPendingProgress)
            OnProgress(stream);
    }

    private void OnRoom(WatchStream stream)
    {
        foreach (Watcher watcher in stream.State.Watchers.Values)
        {
            if (watcher.State == WatcherState.Waiting)
                _catchUp.Add(watcher);
        }
    }

    private void OnTick(TimeSpan now)
    {
        _schedule.OnTick(now);
        foreach (WatchStream stream in _streams)
        {
            if (!_schedule.TakeDue(stream.State))
                continue;
            foreach (Watcher watcher in stream.State.Watchers.Values)
                NotifyProgress(watcher);
        }
    }

    private void NotifyProgress(Watcher watcher)
    {
        bool wasQuiet = !watcher.HasRecentEvents;
        watcher.HasRecentEvents = false;
        bool isDue = watcher.Request.ProgressNotify
            && wasQuiet
            && watcher.State == WatcherState.Live
            && watcher.Request.StartRevision <= _revision;

        // Without this limit, notifications would pile up for a client that does not read.
        if (isDue && watcher.Stream.Outbox.Notices < _limits.RequestsMax)
            _delivery.DeliverTo(watcher.Stream, WatchNotice.Progress(watcher.Id, _revision));
    }

    /// <summary>Handles revisions that were not published. Watchers that need them must read them from history.
    /// </summary>
    private void OnSkip(long revision)
    {
        Deliver();
        foreach (WatchStream stream in _streams)
        {
            foreach (Watcher watcher in stream.State.Watchers.Values)
            {
                long next = Math.Max(watcher.Next, _revision + 1);
                if (watcher.State != WatcherState.Live || next > revision)
                    continue;
                watcher.Next = next;
                Report(WatcherChange.HubOverloaded, watcher);
                _live.Remove(watcher);
                _catchUp.Add(watcher);
                _counters.AddSlowWatchers(1);
            }
        }

        _revision = revision;
    }

    private void Report(WatcherChange change, Watcher watcher) =>
        Trace?.OnChanged(change, watcher.Stream.Number, watcher.Id, watcher.Next, _revision);

    private void KeepRefusedWaiting()
    {
        foreach (Watcher refused in _delivery.Refused)
            refused.State = WatcherState.Waiting;
        _delivery.Refused.Clear();
    }
}
