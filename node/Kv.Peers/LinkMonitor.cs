using System.Collections.Concurrent;

namespace Kv.Peers;

/// <summary>A peer connection that needs periodic heartbeats or timeout checks.</summary>
internal interface IMonitoredLink
{
    /// <summary>Called once per <see cref="LinkMonitor.Period"/>. Calls never overlap, and must not block.</summary>
    void OnTick();
}

/// <summary>One shared timer that checks all peer connections for timeouts. A timer per read or write would cost more
/// than the I/O itself.</summary>
internal sealed class LinkMonitor : IDisposable
{
    // Ticks per read timeout. A dead link is therefore detected at most one ninth of the timeout late.
    private const int TicksPerTimeout = 9;

    private readonly ConcurrentDictionary<IMonitoredLink, bool> _links = new();
    private readonly ITimer _timer;
    private int _isTicking;

    public LinkMonitor(TimeSpan readTimeout, TimeProvider time)
    {
        Period = readTimeout / TicksPerTimeout;
        _timer = time.CreateTimer(_ => Tick(), null, Period, Period);
    }

    /// <summary>Ticks between link heartbeats, which gives three heartbeats per read timeout.</summary>
    public const int HeartbeatTicks = TicksPerTimeout / 3;

    public TimeSpan Period { get; }

    public void Add(IMonitoredLink link) => _links.TryAdd(link, true);

    public void Remove(IMonitoredLink link) => _links.TryRemove(link, out _);

    public void Dispose() => _timer.Dispose();

    private void Tick()
    {
        if (Interlocked.Exchange(ref _isTicking, 1) != 0)
            return;
        foreach (KeyValuePair<IMonitoredLink, bool> link in _links)
            link.Key.OnTick();
        Volatile.Write(ref _isTicking, 0);
    }
}
