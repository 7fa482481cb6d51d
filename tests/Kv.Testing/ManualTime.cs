using Microsoft.Extensions.Time.Testing;

namespace Kv.Testing;

/// <summary>A <see cref="FakeTimeProvider"/> that lets a test wait until the code under test has set a timer. If a test
/// advanced the clock before that, the timer would not fire.</summary>
public sealed class ManualTime(DateTimeOffset start) : FakeTimeProvider(start)
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(2);

    private readonly Lock _lock = new();
    private readonly Dictionary<ITimer, (TimeSpan Due, TimeSpan Period)> _schedules = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Starts the clock at the Unix epoch.</summary>
    public ManualTime()
        : this(DateTimeOffset.UnixEpoch)
    {
    }

    /// <summary>The time since the clock's start.</summary>
    public TimeSpan Elapsed => GetUtcNow() - Start;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ObservedTimer(
            this, base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Waits until there is a timer whose remaining time is in the range [least, most).</summary>
    /// <returns>The longest such remaining time.</returns>
    public async Task<TimeSpan> WaitForTimerAsync(TimeSpan least, TimeSpan most)
    {
        while (true)
        {
            Task changed;
            lock (_lock)
            {
                changed = _changed.Task;
                TimeSpan? longest = _schedules.Values.Select(Remaining).Where(due => due >= least && due < most).Max();
                if (longest is not null)
                    return longest.Value;
            }

            await changed.WaitAsync(Deadline);
        }
    }

    /// <summary>The time until a timer fires next; null if it has fired and does not repeat.</summary>
    private TimeSpan? Remaining((TimeSpan Due, TimeSpan Period) schedule)
    {
        TimeSpan left = schedule.Due - Elapsed;
        if (left > TimeSpan.Zero)
            return left;
        return schedule.Period > TimeSpan.Zero
            ? schedule.Period + TimeSpan.FromTicks(left.Ticks % schedule.Period.Ticks)
            : null;
    }

    private void Record(ITimer timer, (TimeSpan Due, TimeSpan Period)? schedule)
    {
        lock (_lock)
        {
            if (schedule is null)
                _schedules.Remove(timer);
            else
                _schedules[timer] = schedule.Value;
            _changed.SetResult();
            _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    private sealed class ObservedTimer(ManualTime time, ITimer timer) : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            TimeSpan due = time.Elapsed + dueTime;
            bool isChanged = timer.Change(dueTime, period);
            time.Record(this, isChanged && dueTime != Timeout.InfiniteTimeSpan ? (due, period) : null);
            return isChanged;
        }

        public void Dispose()
        {
            timer.Dispose();
            time.Record(this, schedule: null);
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
