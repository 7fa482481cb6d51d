using System.Runtime.InteropServices;

namespace Kv.Replication;

/// <summary>Admission control for writes. By Little's law, a request's wait is the backlog divided by the throughput. A
/// request that would time out anyway is rejected immediately. Measured throughput shows capacity only under load, so a
/// fixed backlog is always allowed. A burst after an idle period is thus accepted, as in etcd.
/// <code>
///   backlog limit = max(AlwaysMax, writes per second * patience)
/// </code>
/// Thread-safe. A request costs four interlocked additions.</summary>
/// <param name="timeout">How long a request may wait for its result.</param>
public sealed class WriteBacklog(TimeSpan timeout, TimeProvider time)
{
    /// <summary>This many requests may be pending regardless of throughput.</summary>
    public const long AlwaysMax = 20_000;

    // A larger backlog does not raise throughput and makes each request more expensive; see "What was tried" in
    // tests/Kv.Benchmarks/RESULTS.md.
    private const long BusyFrom = 2000;
    private static readonly TimeSpan StalledAfter = TimeSpan.FromSeconds(1);

    // The clock is read once per this many completions. Each sample covers at least SpanMin, because completions come
    // in batches.
    private const long CompletionsPerSample = 256;
    private static readonly TimeSpan SpanMin = TimeSpan.FromMilliseconds(100);

    // The weight of the old estimate in the moving average, which keeps a brief disk stall from cutting the limit
    // sharply.
    private const double Remembered = 0.8;

    private readonly Lock _lock = new();
    private Cells _cells;
    private long _lastEnded;
    private long _lastLook = time.GetTimestamp();
    private double _perSecond;
    private long _refused;

    /// <summary>The number of pending requests.</summary>
    public long Waiting => Volatile.Read(ref _cells.Begun) - Volatile.Read(ref _cells.Ended);

    /// <summary>The size of the pending requests.</summary>
    public long WaitingBytes => Volatile.Read(ref _cells.BegunBytes) - Volatile.Read(ref _cells.EndedBytes);

    /// <summary>The number of requests rejected so far.</summary>
    public long Refused => Interlocked.Read(ref _refused);

    /// <summary>The current backlog limit.</summary>
    public long WaitingMax => Math.Max(AlwaysMax, (long)(Volatile.Read(ref _perSecond) * timeout.TotalSeconds));

    /// <summary>Whether the backlog is large and is making progress. A stalled backlog does not count, because
    /// backpressure would then block other requests indefinitely.</summary>
    public bool IsBusy => Waiting >= BusyFrom && time.GetElapsedTime(Volatile.Read(ref _lastLook)) < StalledAfter;

    /// <summary>Admits a request, or returns false if it would wait too long. Call <see cref="End"/> once for each
    /// admitted request.</summary>
    public bool TryBegin(int bytes = 0)
    {
        long waiting = Waiting;
        if (waiting >= AlwaysMax && waiting >= WaitingMax)
        {
            Interlocked.Increment(ref _refused);
            return false;
        }

        Begin(bytes);
        return true;
    }

    /// <summary>Admits a request without checking the limit.</summary>
    public void Begin(int bytes = 0)
    {
        Interlocked.Increment(ref _cells.Begun);
        Interlocked.Add(ref _cells.BegunBytes, bytes);
    }

    public void End(int bytes = 0)
    {
        Interlocked.Add(ref _cells.EndedBytes, bytes);
        long ended = Interlocked.Increment(ref _cells.Ended);
        if (ended % CompletionsPerSample == 0)
            SampleThroughput(ended);
    }

    private void SampleThroughput(long ended)
    {
        lock (_lock)
        {
            long now = time.GetTimestamp();
            TimeSpan span = time.GetElapsedTime(_lastLook, now);
            if (span < SpanMin || ended <= _lastEnded)
                return;
            double seen = (ended - _lastEnded) / span.TotalSeconds;
            double faded = (_perSecond * Remembered) + (seen * (1 - Remembered));
            Volatile.Write(ref _perSecond, Math.Max(seen, faded));
            _lastEnded = ended;
            Volatile.Write(ref _lastLook, now);
        }
    }

    // The counters are on separate cache lines, because different threads usually update them.
    [StructLayout(LayoutKind.Explicit, Size = 208)]
    private struct Cells
    {
        [FieldOffset(64)]
        public long Begun;

        [FieldOffset(72)]
        public long BegunBytes;

        [FieldOffset(136)]
        public long Ended;

        [FieldOffset(144)]
        public long EndedBytes;
    }
}
