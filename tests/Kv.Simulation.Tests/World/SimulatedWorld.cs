namespace Kv.Simulation.Tests.World;

/// <summary>A discrete-event scheduler with virtual time. Events run one at a time and can schedule later events. All
/// randomness comes from one seed, and simultaneous events run in the order they were scheduled, so a seed reproduces a
/// run exactly.</summary>
internal sealed class SimulatedWorld(int seed)
{
    // Far more than a normal run needs. It stops runs that livelock.
    private const long EventsMax = 20_000_000;

    private readonly PriorityQueue<PlannedEvent, EventTime> _planned = new();
    private long _number;

    public int Seed => seed;

    public Random Random { get; } = new(seed);

    public Trace Trace { get; } = new();

    /// <summary>The simulated time since the start of the run.</summary>
    public TimeSpan Now { get; private set; }

    public long EventCount { get; private set; }

    /// <summary>Schedules an event that does not belong to a process.</summary>
    public void After(TimeSpan delay, Action work) => Plan(delay, new PlannedEvent(null, work));

    /// <summary>Schedules work for a process. It is deferred if the process is paused, and dropped if the process has
    /// ended.</summary>
    public void After(TimeSpan delay, Process process, Action work) => Plan(delay, new PlannedEvent(process, work));

    /// <summary>Runs the next event. Returns false if there is none.</summary>
    public bool Step()
    {
        if (!_planned.TryDequeue(out PlannedEvent next, out EventTime time))
            return false;

        Now = time.At;
        EventCount++;
        if (EventCount > EventsMax)
            throw new SimulationFailedException($"it does not end: {EventCount} events");
        if (next.Process is { } process)
            process.Do(next.Work);
        else
            next.Work();
        return true;
    }

    /// <summary>Advances time by the given amount and runs all events that become due.</summary>
    public void RunFor(TimeSpan time)
    {
        TimeSpan end = Now + time;
        while (_planned.TryPeek(out _, out EventTime next) && next.At <= end)
            Step();
        Now = end;
    }

    /// <summary>Runs until the condition holds, checking it at the given interval. Returns false on timeout.</summary>
    public bool RunUntil(Func<bool> isSo, TimeSpan look, TimeSpan timeout)
    {
        TimeSpan end = Now + timeout;
        while (!isSo())
        {
            if (Now >= end)
                return false;
            RunFor(look);
        }

        return true;
    }

    /// <summary>A random duration within the inclusive range.</summary>
    public TimeSpan Between(TimeSpan least, TimeSpan most) =>
        least + TimeSpan.FromTicks(Random.NextInt64((most - least).Ticks + 1));

    public bool Chance(double probability) => Random.NextDouble() < probability;

    public T Pick<T>(IReadOnlyList<T> choices) => choices[Random.Next(choices.Count)];

    private void Plan(TimeSpan delay, in PlannedEvent planned) =>
        _planned.Enqueue(planned, new EventTime(Now + delay, _number++));

    private readonly record struct PlannedEvent(Process? Process, Action Work);

    private readonly struct EventTime(TimeSpan at, long number) : IComparable<EventTime>
    {
        public TimeSpan At => at;

        private long Number => number;

        public int CompareTo(EventTime other)
        {
            int byTime = at.CompareTo(other.At);
            return byTime != 0 ? byTime : number.CompareTo(other.Number);
        }
    }
}
