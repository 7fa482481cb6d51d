using System.Diagnostics;
using Grpc.Core;
using Kv.Benchmarks.Lean;
using Kv.Benchmarks.Measurements;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>Puts the load of so many nodes on the store, once. A write's latency counts from when it was due.</summary>
/// <param name="processes">The members' process IDs, if they run on this machine.</param>
public sealed class Trial(ControlPlane plane, int nodes, TimeSpan duration, IReadOnlyList<int> processes)
{
    private const int OpenMax = 20_000;

    private static readonly TimeSpan SettleLimit = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan CompactionPeriod = TimeSpan.FromMinutes(5);

    private readonly Profile _profile = plane.Profile;
    private readonly LatencyHistogram _writes = new();
    private readonly Lock _lock = new();
    private readonly List<TypeWatcher> _watchers = [];
    private string? _fault;
    private int _open;
    private int _slow;

    public async Task<TrialResult> RunAsync(CancellationToken cancellationToken)
    {
        long revision = await plane.GrowAsync(nodes, cancellationToken);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        end.CancelAfter(duration + (3 * SettleLimit));
        try
        {
            await WatchAsync(revision, end.Token);
            TrialResult result = await MeasureAsync(Plan(revision, end.Token));
            await CheckWatchesAsync(end.Token);
            await end.CancelAsync();
            _watchers.ForEach(each => each.Dispose());
            _watchers.ForEach(each => result.Delays.Add(each.Delays));
            return result with { Fault = _fault };
        }
        finally
        {
            _watchers.ForEach(each => each.Dispose());
        }
    }

    private async Task WatchAsync(long revision, CancellationToken token)
    {
        foreach (ObjectType type in (ObjectType[])[plane.Heartbeats, plane.Nodes, plane.Pods, .. plane.Quiet])
        {
            type.Written = new RevisionSum();
            foreach (LeanConnection connection in type.Connections)
            {
                _watchers.Add(new TypeWatcher(type, connection));
                await _watchers[^1].StartAsync(revision).WaitAsync(token);
            }
        }
    }

    private Arrivals Plan(long revision, CancellationToken token)
    {
        var arrivals = new Arrivals(nodes);
        void Write(double perNode, Func<int, long, Task> write) =>
            arrivals.AddRandom(nodes * perNode, (number, due) => _ = TrackAsync(write(number, due), due));
        void Read(Task read) => _ = TrackAsync(read, due: null);

        Write(Profile.HeartbeatsPerSecond, (n, due) => plane.Heartbeats.WriteAsync(n % nodes, false, due));
        Write(_profile.StatusesPerSecond, (n, due) => plane.Nodes.WriteAsync(n % nodes, false, due));
        Write(_profile.PodWritesPerSecond, (n, due) => WritePodAsync(n, due));

        // In a short trial, events live for a short time, so that they expire at the rate at which they are made.
        int life = (int)Math.Clamp(duration.TotalSeconds / 4, 5, Profile.EventSeconds);
        Write(_profile.EventsPerSecond, (_, _) => plane.AddEventAsync(life));
        plane.EndLease();
        arrivals.AddPeriodic(TimeSpan.FromSeconds(Math.Min(life / 2, 60)), (_, _) => plane.EndLease());

        int pods = nodes * _profile.PodsPerNode;
        arrivals.AddRandom(nodes * _profile.GetsPerSecond, (n, _) => Read(plane.Pods.GetAsync(n % pods)));
        arrivals.AddPeriodic(TimeSpan.FromSeconds(1), (n, _) => Read(ReadFromCacheAsync(n)));
        arrivals.AddPeriodic(Profile.CountPeriod, (_, _) => Read(plane.Events.CountAsync(token)));
        arrivals.AddOnce(duration * 0.7, (_, _) => Read(ListAsync(token)));
        for (TimeSpan at = Min(duration, CompactionPeriod) * 0.4; at < duration; at += CompactionPeriod)
            arrivals.AddOnce(at, (_, _) => Read(CompactAsync()));
        return arrivals;

        async Task CompactAsync()
        {
            long now = (await plane.Heartbeats.GetAsync(0)).Header.Revision;
            await plane.CompactAsync(Interlocked.Exchange(ref revision, now), token);
        }
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    // The pods of a group take their steps in turn, each about a second after its last.
    private Task WritePodAsync(int number, long due)
    {
        int size = Math.Max(1, (int)(nodes * _profile.PodWritesPerSecond));
        (int round, int member) = Math.DivRem(number, size);
        (int group, int step) = Math.DivRem(round, Profile.WritesPerPod);
        return plane.Pods.WriteAsync(((group * size) + member) % (nodes * _profile.PodsPerNode), step == 0, due);
    }

    // An API server asks for the revision, and then for the progress of its watch.
    private async Task ReadFromCacheAsync(int number)
    {
        await plane.Heartbeats.GetAsync(number % nodes);
        _watchers[number % _watchers.Count].AskForProgress();
    }

    // A trial that is shorter than the period of lists reads its share of one.
    private async Task ListAsync(CancellationToken token)
    {
        int count = (int)Math.Ceiling(nodes * Math.Min(1, duration / Profile.ListPeriod));
        await plane.Heartbeats.ListAsync(count, token);
        await plane.Nodes.ListAsync(count, token);
        await plane.Pods.ListAsync(count * _profile.PodsPerNode, token);
    }

    /// <param name="due">Null for a call whose latency does not count.</param>
    private async Task TrackAsync(Task call, long? due)
    {
        Interlocked.Increment(ref _open);
        try
        {
            await call;
            if (due is null)
                return;
            TimeSpan latency = Stopwatch.GetElapsedTime(due.Value);
            lock (_lock)
            {
                _writes.Record(latency);
                _slow += latency >= TrialResult.WriteLimit ? 1 : 0;
            }
        }
        catch (Exception fault) when (fault is RpcException or OperationCanceledException or InvalidOperationException)
        {
            Fail($"a call failed: {(fault as RpcException)?.Status.Detail ?? fault.Message}");
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }
    }

    private async Task<TrialResult> MeasureAsync(Arrivals arrivals)
    {
        // With this many slow writes, the rest of the trial cannot bring the p99 under its limit.
        double slowMax = 10 + (0.02 * nodes * _profile.WritesPerSecond * duration.TotalSeconds);
        bool GivesUp()
        {
            if (Volatile.Read(ref _slow) > slowMax || Volatile.Read(ref _open) > OpenMax)
                Fail("writes are too slow");
            return Volatile.Read(ref _fault) is not null;
        }

        ServerUsage[] before = [.. processes.Select(ServerUsage.Read)];
        (long began, TimeSpan own) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime);
        await Task.Factory.StartNew(
            () => arrivals.Run(duration, GivesUp), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        ServerUsage[] after = [.. processes.Select(ServerUsage.Read)];
        return new TrialResult(nodes, _writes, new LatencyHistogram(), null)
        {
            Elapsed = Stopwatch.GetElapsedTime(began),
            OwnCpu = Environment.CpuUsage.TotalTime - own,
            MembersCpu = TimeSpan.FromTicks(after.Sum(each => each.Cpu.Ticks) - before.Sum(each => each.Cpu.Ticks)),
            HeapBytes = after.Select(each => each.AnonymousBytes).DefaultIfEmpty().Max(),
        };
    }

    private async Task CheckWatchesAsync(CancellationToken token)
    {
        if (!await BecomesTrueAsync(() => Volatile.Read(ref _open) == 0, token))
            Fail("a call got no answer");
        else if (_fault is null && !await BecomesTrueAsync(() => _watchers.TrueForAll(each => each.HasAll), token))
            Fail("a watch did not get exactly the events of the writes");
        else if (_watchers.Exists(each => each.IsOutOfOrder))
            Fail("a watch got events out of order");
    }

    private static async Task<bool> BecomesTrueAsync(Func<bool> condition, CancellationToken token)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        long began = Stopwatch.GetTimestamp();
        while (!condition() && Stopwatch.GetElapsedTime(began) < SettleLimit)
            await timer.WaitForNextTickAsync(token);
        return condition();
    }

    private void Fail(string why) => Interlocked.CompareExchange(ref _fault, why, null);
}
