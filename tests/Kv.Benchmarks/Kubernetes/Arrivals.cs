using System.Diagnostics;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>Starts calls when they are due, whether or not earlier ones have ended.</summary>
public sealed class Arrivals(int seed)
{
    private readonly Random _random = new(seed);
    private readonly PriorityQueue<Source, double> _next = new();

    /// <summary>Starts a call. It gets its number, from 0, and the timestamp at which it was due.</summary>
    public delegate void Start(int number, long due);

    /// <summary>Adds calls that arrive independently of each other.</summary>
    public void AddRandom(double perSecond, Start start)
    {
        if (perSecond > 0)
            Add(new Source(() => -Math.Log(1 - _random.NextDouble()) / perSecond, start));
    }

    public void AddPeriodic(TimeSpan period, Start start) => Add(new Source(() => period.TotalSeconds, start));

    /// <summary>Blocks until the caller says that it is over.</summary>
    public void Run(Func<bool> isOver)
    {
        long began = Stopwatch.GetTimestamp();
        using var never = new ManualResetEventSlim(initialState: false, spinCount: 0);
        while (_next.TryPeek(out _, out double due) && !isOver())
        {
            double early = due - Stopwatch.GetElapsedTime(began).TotalSeconds;
            if (early > 0)
                never.Wait((int)Math.Ceiling(early * 1000));
            StartUpTo(Stopwatch.GetElapsedTime(began).TotalSeconds, began);
        }
    }

    // The calls that are due together share their writes to the sockets.
    private void StartUpTo(double now, long began)
    {
        using FollowUps.Scope followUps = FollowUps.Collect();
        while (_next.TryPeek(out Source? source, out double due) && due <= now)
        {
            source.Start(source.Count++, began + (long)(due * Stopwatch.Frequency));
            _next.DequeueEnqueue(source, due + source.Gap());
        }
    }

    private void Add(Source source) => _next.Enqueue(source, source.Gap());

    private sealed record Source(Func<double> Gap, Start Start)
    {
        public int Count { get; set; }
    }
}
