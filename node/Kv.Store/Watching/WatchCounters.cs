namespace Kv.Store.Watching;

/// <summary>Watch metrics. Any thread may read them.</summary>
public sealed class WatchCounters
{
    private readonly PendingTotal _pending;
    private long _streams;
    private long _watchers;
    private long _slowWatchers;
    private long _events;
    private long _refused;

    internal WatchCounters(PendingTotal pending) => _pending = pending;

    public long Streams => Volatile.Read(ref _streams);

    public long Watchers => Volatile.Read(ref _watchers);

    /// <summary>Watchers that are behind.</summary>
    public long SlowWatchers => Volatile.Read(ref _slowWatchers);

    /// <summary>The number of events queued in streams but not yet written to clients.</summary>
    public long PendingEvents => _pending.Events;

    /// <summary>The size of the pending events. A shared event counts once per watcher.</summary>
    public long PendingBytes => _pending.Cost;

    /// <summary>The number of events delivered to streams since startup.</summary>
    public long Events => Volatile.Read(ref _events);

    /// <summary>The number of watchers refused because of <see cref="WatchLimits.WatchersMax"/>.</summary>
    public long Refused => Volatile.Read(ref _refused);

    internal void CountRefusal() => Interlocked.Increment(ref _refused);

    internal void AddStreams(int count) => Interlocked.Add(ref _streams, count);

    internal void AddWatchers(int count) => Interlocked.Add(ref _watchers, count);

    internal void AddSlowWatchers(int count) => Interlocked.Add(ref _slowWatchers, count);

    internal void AddEvents(int count) => Interlocked.Add(ref _events, count);
}
