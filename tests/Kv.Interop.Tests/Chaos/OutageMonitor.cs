using System.Diagnostics;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.Chaos;

/// <summary>Measures write outages. It writes continuously through every member; the longest gap between
/// acknowledgements is the outage.</summary>
internal sealed class OutageMonitor
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan OutageMax = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(20);

    private readonly IReadOnlyList<ApiClient> _members;
    private readonly Func<ApiClient, Task<bool>> _put;
    private readonly Lock _lock = new();
    private readonly Task _running;
    private volatile bool _isOver;
    private TimeSpan _longestPause;
    private long _acknowledged = Stopwatch.GetTimestamp();
    private long _latest;

    /// <param name="put">Writes through a member; false if that failed.</param>
    public OutageMonitor(IReadOnlyList<ApiClient> members, Func<ApiClient, Task<bool>> put)
    {
        _members = members;
        _put = put;
        _running = Task.Run(RunAsync);
    }

    /// <summary>Returns the longest gap between acknowledgements since the last call.</summary>
    public TimeSpan TakeLongestPause()
    {
        lock (_lock)
        {
            TimeSpan longest = _longestPause;
            _longestPause = TimeSpan.Zero;
            return longest;
        }
    }

    /// <summary>Waits until a write started after this call is acknowledged.</summary>
    public async Task GoesOnAsync()
    {
        long start = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(Look);
        while (Latest() < start)
        {
            if (Stopwatch.GetElapsedTime(start) > OutageMax)
                throw new TimeoutException($"no write was acknowledged within {OutageMax}");
            await timer.WaitForNextTickAsync();
        }
    }

    /// <summary>Returns when all requests have completed or timed out.</summary>
    public async Task StopAsync()
    {
        _isOver = true;
        await _running;
    }

    private long Latest()
    {
        lock (_lock)
            return _latest;
    }

    private async Task RunAsync()
    {
        List<Task> underWay = [];
        using var timer = new PeriodicTimer(Interval);
        while (!_isOver)
        {
            underWay.AddRange(_members.Select(PutAsync));
            await timer.WaitForNextTickAsync(CancellationToken.None);
        }

        await Task.WhenAll(underWay);
    }

    private async Task PutAsync(ApiClient member)
    {
        long start = Stopwatch.GetTimestamp();
        if (!await _put(member))
            return;
        lock (_lock)
        {
            TimeSpan pause = Stopwatch.GetElapsedTime(_acknowledged);
            if (pause > _longestPause)
                _longestPause = pause;
            _acknowledged = Stopwatch.GetTimestamp();
            _latest = Math.Max(_latest, start);
        }
    }
}
