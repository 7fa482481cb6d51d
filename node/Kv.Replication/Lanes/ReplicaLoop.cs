using System.Diagnostics.CodeAnalysis;

namespace Kv.Replication;

/// <summary>The Raft thread. It passes events from the inbox to the replica, and a tick every heartbeat interval. It
/// blocks only on the inbox. While it sleeps there, other threads may take its turns.</summary>
public sealed class ReplicaLoop : IDisposable
{
    private readonly Replica _replica;
    private readonly Inbox _inbox;
    private readonly TimeProvider _time;
    private readonly TimeSpan _tick;
    private readonly Action<string, Exception> _onFault;
    private readonly Thread _thread;
    private volatile bool _stopping;
    private volatile bool _hasFailed;

    public ReplicaLoop(
        Replica replica, Inbox inbox, TimeProvider time, TimeSpan tick, Action<string, Exception> onFault)
    {
        _replica = replica;
        _inbox = inbox;
        _time = time;
        _tick = tick;
        _onFault = onFault;
        inbox.StandIn = Handle;
        _thread = new Thread(Run) { Name = "replica", IsBackground = true };
    }

    public void Start() => _thread.Start();

    public void Dispose()
    {
        FollowUps.RequireMayBlock();
        _stopping = true;
        _inbox.Post(ReplicaEvent.Nothing);
        if (_thread.IsAlive)
            _thread.Join();
    }

    private void Run()
    {
        ReplicaEvent[] tick = [ReplicaEvent.Tick];
        long interval = Math.Max(1, (long)(_tick.TotalSeconds * _time.TimestampFrequency));
        var ticks = new TickSchedule(_time.GetTimestamp(), interval);
        Handle([]); // replays the log and lets a sole voter campaign, without waiting for a tick
        while (!_stopping && !_hasFailed)
        {
            long now = _time.GetTimestamp();
            TimeSpan left = _time.GetElapsedTime(now, now + ticks.Left(now));
            if (left > TimeSpan.Zero)
                Handle(_inbox.Take(left));
            if (ticks.TryTake(_time.GetTimestamp()))
                Handle(tick);
        }

        if (!_hasFailed)
            _replica.RecordCommitIndex();
    }

    [SuppressMessage(
        "Design", "CA1031", Justification = "The top of a lane: whatever happened, the owner must hear of it.")]
    private void Handle(ReadOnlySpan<ReplicaEvent> events)
    {
        if (_hasFailed)
            return;
        try
        {
            using (FollowUps.Collect())
                _replica.Handle(events);
        }
        catch (Exception fault)
        {
            _hasFailed = true;
            _onFault("replica", fault);
        }
    }
}
