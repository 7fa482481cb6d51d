using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Grpc.Core;
using Kv.Benchmarks.Lean;
using Kv.Benchmarks.Measurements;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>Puts the load of a control plane on a filled store, once. A write's latency counts from when it was due.
/// </summary>
public sealed class Trial
{
    private const int OpenMax = 20_000;

    // Events live for a short time, so that they expire at the rate at which they are made.
    private const int EventSeconds = 5;

    private static readonly TimeSpan SettleLimit = TimeSpan.FromSeconds(30);

    // A phase includes the garbage collection and the writes to the disk that follow it.
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(1);

    private readonly ControlPlane _plane;
    private readonly TrialOptions _options;
    private readonly Cycle _cycle = new();
    private readonly CycleLatencies _writes;
    private readonly CycleLatencies _delays;
    private readonly Dictionary<Phase, TrialResult.Usage> _usage = [];
    private readonly List<TypeWatcher> _watchers = [];
    private string? _fault;
    private int _open;
    private bool _wasStreamed = true;
    private long _heapBytes;

    public Trial(ControlPlane plane, TrialOptions options) =>
        (_plane, _options, _writes, _delays) = (plane, options, new(_cycle), new(_cycle));

    private int Nodes => _plane.NodeCount;

    private int Pods => Nodes * _plane.Profile.PodsPerNode;

    /// <param name="revision">The store's current revision.</param>
    public async Task<TrialResult> RunAsync(long revision, CancellationToken cancellationToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        end.CancelAfter(_options.Quiet + Profile.CompactionPeriod);
        using var stalls = new StallWatch(_options.DiskDirectory);
        try
        {
            await WatchAsync(revision, end.Token);
            Arrivals arrivals = Plan(end.Token);
            _ = TrackAsync(RunPhasesAsync(revision, end.Token), due: null);
            await Task.Factory.StartNew(
                () => arrivals.Run(IsOver), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            if (Volatile.Read(ref _fault) is null)
                await CheckWatchesAsync(cancellationToken);
            return new TrialResult(_cycle, _writes, _delays)
            {
                Fault = _fault,
                UsageAtStart = _usage,
                SlowestCause = stalls.CauseOf(_writes.Slowest.Due, _writes.Slowest.Ended),
                WasStreamed = _wasStreamed,
                HeapBytes = _heapBytes,
            };
        }
        finally
        {
            await end.CancelAsync();
            _watchers.ForEach(each => each.Dispose());
        }
    }

    private async Task WatchAsync(long revision, CancellationToken token)
    {
        foreach (ObjectType type in _plane.Cached)
        {
            foreach (LeanConnection connection in type.Connections)
            {
                _watchers.Add(new TypeWatcher(type, connection, _delays));
                await _watchers[^1].StartAsync(revision).WaitAsync(token);
            }
        }
    }

    private async Task RunPhasesAsync(long revision, CancellationToken token)
    {
        await PauseAsync(_options.Quiet / 4, token);
        Begin(Phase.Quiet);
        await PauseAsync(_options.Quiet, token);
        Begin(Phase.List);
        foreach (ObjectType type in _plane.Cached)
        {
            // A list shares its connection with the type's writes and its watch, as in an API server.
            var list = new ObjectList(type, type.Connections[0]);
            await list.ReadAsync(_options.TriesStream).WaitAsync(token);
            _wasStreamed &= list.WasStreamed;
        }

        await PauseAsync(Aftermath, token);
        Begin(Phase.Compaction);
        await _plane.CompactAsync(revision, token);
        await PauseAsync(Aftermath, token);
        Begin(Phase.Over);
    }

    private static async Task PauseAsync(TimeSpan time, CancellationToken token)
    {
        using var timer = new PeriodicTimer(time);
        await timer.WaitForNextTickAsync(token);
    }

    private void Begin(Phase phase)
    {
        _usage[phase] = TrialResult.Usage.Read(_options.Processes) with
        {
            Disk = _options.DeviceFile is { } file ? DeviceWrites.Read(file, _options.Processes.Count) : null,
        };
        _cycle.Begin(phase, Stopwatch.GetTimestamp());
    }

    private bool IsOver()
    {
        if (Volatile.Read(ref _open) > OpenMax)
            Fail("writes are too slow");
        return Volatile.Read(ref _fault) is not null || _cycle.IsOver;
    }

    private Arrivals Plan(CancellationToken token)
    {
        var arrivals = new Arrivals(Nodes);
        void Write(double perNode, Func<int, long, Task> write) =>
            arrivals.AddRandom(Nodes * perNode, (number, due) => _ = TrackAsync(write(number, due), due));
        void Read(Task read) => _ = TrackAsync(read, due: null);

        Profile profile = _plane.Profile;
        Write(Profile.HeartbeatsPerSecond, (n, due) => _plane.Heartbeats.WriteAsync(n % Nodes, false, due));
        Write(profile.StatusesPerSecond, (n, due) => _plane.Nodes.WriteAsync(n % Nodes, false, due));
        Write(profile.PodWritesPerSecond, WritePodAsync);
        Write(profile.EventsPerSecond, (_, _) => _plane.AddEventAsync(EventSeconds));
        arrivals.AddPeriodic(TimeSpan.FromSeconds(EventSeconds / 2), (_, _) => _plane.EndLease());
        arrivals.AddRandom(Nodes * profile.GetsPerSecond, (n, _) => Read(_plane.Pods.GetAsync(n % Pods)));
        arrivals.AddPeriodic(TimeSpan.FromSeconds(1), (n, _) => Read(ReadFromCacheAsync(n)));
        arrivals.AddPeriodic(Profile.CountPeriod, (_, _) => Read(_plane.Events.CountAsync(token)));
        arrivals.AddPeriodic(TimeSpan.FromMilliseconds(200), (_, _) =>
            _heapBytes = Math.Max(_heapBytes, TrialResult.Usage.Read(_options.Processes).HeapBytes));
        return arrivals;
    }

    // The pods of a group take their steps in turn, each about a second after its last.
    private Task WritePodAsync(int number, long due)
    {
        int size = Math.Max(1, (int)(Nodes * _plane.Profile.PodWritesPerSecond));
        (int round, int member) = Math.DivRem(number, size);
        (int group, int step) = Math.DivRem(round, Profile.WritesPerPod);
        return _plane.Pods.WriteAsync(((group * size) + member) % Pods, step == 0, due);
    }

    // An API server asks for the revision, and then for the progress of its watch.
    private async Task ReadFromCacheAsync(int number)
    {
        await _plane.Heartbeats.GetAsync(number % Nodes);
        _watchers[number % _watchers.Count].AskForProgress();
    }

    /// <param name="due">Null for a call whose latency does not count.</param>
    [SuppressMessage("Design", "CA1031", Justification = "The top of a call: any failure must fail the trial.")]
    private async Task TrackAsync(Task call, long? due)
    {
        Interlocked.Increment(ref _open);
        try
        {
            await call;
            if (due is not null)
                _writes.Record(due.Value, Stopwatch.GetTimestamp());
        }
        catch (Exception fault)
        {
            Fail($"a call failed: {(fault as RpcException)?.Status.Detail ?? fault.Message}");
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }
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
