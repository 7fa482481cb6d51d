using System.Diagnostics;
using System.Globalization;

namespace Kv.Benchmarks.Measurements;

/// <summary>What held up a call.</summary>
public enum StallCause
{
    /// <summary>The machine and the disk answered meanwhile.</summary>
    Member,

    /// <summary>A sync of a file of our own took as long. The members' own writes can cause that.</summary>
    Disk,

    /// <summary>An idle thread of the generator did not become runnable: the host or the generator paused.</summary>
    Machine,
}

/// <summary>Records when the machine or its disk stood still, to tell their stalls from those of a member.</summary>
public sealed class StallWatch : IDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(20);

    private readonly List<(StallCause Cause, long From, long To)> _stalls = [];
    private readonly ManualResetEventSlim _stop = new(initialState: false, spinCount: 0);
    private readonly List<Thread> _threads = [];

    /// <param name="directory">A directory on the members' disk, or null if they run on other machines.</param>
    public StallWatch(string? directory)
    {
        _threads.Add(new Thread(WatchMachine));
        if (directory is not null)
        {
            string path = Path.Combine(directory, $"stall-probe-{Environment.ProcessId}");
            FileStream file = File.Create(path, bufferSize: 0, FileOptions.DeleteOnClose);
            _threads.Add(new Thread(() => WatchDisk(file)));
        }

        _threads.ForEach(each => each.Start());
    }

    /// <summary>Names the cause that covers at least half of the time between two timestamps.</summary>
    public StallCause CauseOf(long from, long to)
    {
        lock (_stalls)
        {
            return Array.Find([StallCause.Machine, StallCause.Disk], cause => to - from < 2 * _stalls
                .Where(each => each.Cause == cause)
                .Sum(each => Math.Max(0, Math.Min(to, each.To) - Math.Max(from, each.From))));
        }
    }

    public void Record(StallCause cause, long from, long to)
    {
        lock (_stalls)
        {
            if (Stopwatch.GetElapsedTime(from, to) >= Period / 4)
                _stalls.Add((cause, from, to));
        }
    }

    public void Dispose()
    {
        _stop.Set();
        _threads.ForEach(each => each.Join());
        _stop.Dispose();
    }

    private static long Ticks(TimeSpan time) => (long)(time.TotalSeconds * Stopwatch.Frequency);

    // The time that this thread has waited for a core. Busy members cause that, so it is not the machine's fault.
    private static long QueuedTicks() => Ticks(TimeSpan.FromMicroseconds(long.Parse(
        File.ReadAllText("/proc/thread-self/schedstat").Split(' ')[1], CultureInfo.InvariantCulture) / 1000));

    private void WatchMachine()
    {
        for ((long before, long queued) = (Stopwatch.GetTimestamp(), QueuedTicks()); !_stop.Wait(Period);)
        {
            (long now, long queuedNow) = (Stopwatch.GetTimestamp(), QueuedTicks());
            Record(StallCause.Machine, before + Ticks(Period), now - (queuedNow - queued));
            (before, queued) = (now, queuedNow);
        }
    }

    private void WatchDisk(FileStream file)
    {
        using FileStream owned = file;
        while (!_stop.Wait(2.5 * Period))
        {
            (long before, long queued) = (Stopwatch.GetTimestamp(), QueuedTicks());
            RandomAccess.Write(file.SafeFileHandle, [0], fileOffset: 0);
            RandomAccess.FlushToDisk(file.SafeFileHandle);
            Record(StallCause.Disk, before, Stopwatch.GetTimestamp() - (QueuedTicks() - queued));
        }
    }
}
