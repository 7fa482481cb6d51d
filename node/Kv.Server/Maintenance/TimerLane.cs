using System.Diagnostics.CodeAnalysis;

namespace Kv.Server.Maintenance;

/// <summary>The system's clock, whose periodic timers fire together on one thread. Each of the runtime's timers wakes
/// its timer thread and two pool threads, which would be most of an idle member's CPU time.
/// <para>A loop on a <see cref="PeriodicTimer"/> continues on this thread, so it delays the others while it runs. A
/// single period may be off by up to a step. Timers with a period below the step are the runtime's.</para>
/// </summary>
internal sealed class TimerLane : TimeProvider
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);
    private static readonly Lazy<TimerLane> SharedLane = new(() => Start("timers"));

    private readonly Lock _lock = new();
    private volatile LaneTimer[] _timers = [];

    /// <summary>For loops that never block.</summary>
    public static TimerLane Shared => SharedLane.Value;

    /// <summary>Starts a lane, which runs until the process ends.</summary>
    [SuppressMessage("ApiDesign", "RS0030:Do not use banned APIs", Justification = "This thread is the timer.")]
    public static TimerLane Start(string name)
    {
        var lane = new TimerLane();
        new Thread(() =>
        {
            while (true)
            {
                Thread.Sleep(Step);
                lane.Tick();
            }
        })
        { IsBackground = true, Name = name }.UnsafeStart();
        return lane;
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (dueTime != period || period < Step)
            return base.CreateTimer(callback, state, dueTime, period);
        var timer = new LaneTimer(this, () => callback(state), period);
        lock (_lock)
            _timers = [.. _timers, timer];
        return timer;
    }

    internal void Tick()
    {
        foreach (LaneTimer timer in _timers)
            timer.OnStep();
    }

    private sealed class LaneTimer(TimerLane lane, Action fire, TimeSpan period) : ITimer
    {
        private TimeSpan _passed;

        public void OnStep()
        {
            _passed += Step;
            if (_passed < period)
                return;
            _passed -= period;
            fire();
        }

        public bool Change(TimeSpan dueTime, TimeSpan period) =>
            throw new NotSupportedException("A timer of the lane keeps its period.");

        public void Dispose()
        {
            lock (lane._lock)
                lane._timers = Array.FindAll(lane._timers, timer => timer != this);
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
