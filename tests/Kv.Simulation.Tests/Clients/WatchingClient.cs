using System.Buffers;
using Etcdserverpb;
using Kv.Simulation.Tests.Hosts;
using Kv.Simulation.Tests.World;
using Kv.Store;
using Kv.Store.Watching;
using Kv.Testing;
using Cluster = Kv.Simulation.Tests.Hosts.Cluster;

namespace Kv.Simulation.Tests.Clients;

/// <summary>Keeps a watch stream open for its watchers, switching between members and resuming them there.</summary>
internal sealed class WatchingClient
{
    private const long AllWatchers = -1;

    // The chances at each look.
    private const double MoveChance = 0.02;
    private const double ProgressChance = 0.3;
    private const double PauseChance = 0.1;

    // The chances after each response.
    private const double BreakChance = 0.003;
    private const double BreakAtFragmentChance = 0.02;

    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan UsualDelay = TimeSpan.FromMilliseconds(0.5);

    private readonly SimulatedWorld _world;
    private readonly Cluster _cluster;
    private readonly RandomLatency _latency;
    private readonly int _number;
    private readonly bool _isErratic;

    // A watcher's index is its watch ID.
    private readonly List<ResumingWatcher> _watchers = [];
    private MemberProcess? _process;
    private WatchStream? _stream;
    private TimeSpan _lastArrival;
    private TimeSpan _pausedUntil;

    private WatchingClient(SimulatedWorld world, Cluster cluster, int number, bool isErratic)
    {
        _world = world;
        _cluster = cluster;
        _number = number;
        _isErratic = isErratic;
        _latency = new RandomLatency(world, UsualDelay);
        _world.After(Look, Keep);
    }

    /// <summary>The next revision of the watcher that is furthest behind.</summary>
    public long Next => _watchers.Min(static watcher => watcher.Next);

    /// <summary>A client that follows all keys promptly, so that the history check knows most revisions.</summary>
    public static WatchingClient Steady(SimulatedWorld world, Cluster cluster, WatchedRevisions watched, int number)
    {
        var client = new WatchingClient(world, cluster, number, isErratic: false);
        client._watchers.Add(new ResumingWatcher(world, watched, number, ResumeRule.AfterEvent, key: null));
        return client;
    }

    /// <summary>A client with random watchers, which pauses and loses its connection between responses.</summary>
    public static WatchingClient Erratic(
        SimulatedWorld world, Cluster cluster, WatchedRevisions watched, int number, int keys)
    {
        var client = new WatchingClient(world, cluster, number, isErratic: true);
        for (int left = world.Random.Next(1, 4); left > 0; left--)
        {
            string? key = world.Chance(0.5) ? Workload.KeyOf(world.Random.Next(keys)) : null;
            ResumeRule rule = world.Pick(Enum.GetValues<ResumeRule>());
            client._watchers.Add(new ResumingWatcher(world, watched, number, rule, key));
        }

        return client;
    }

    public void RequireNoGaps() => _watchers.ForEach(static watcher => watcher.RequireNoGaps());

    /// <summary>Opens a stream if there is none, and occasionally switches to another member.</summary>
    private void Keep()
    {
        _world.After(Look, Keep);
        if (_stream is { } stream && _process is { HasEnded: false } process && !_world.Chance(MoveChance))
        {
            if (_world.Chance(ProgressChance))
                process.Do(stream.RequestProgress);
            if (_world.Chance(ProgressChance))
                process.Do(() => process.Member.Watches.Tick(_world.Now));
            if (_isErratic && _world.Chance(PauseChance))
                _pausedUntil = _world.Now + _world.Between(TimeSpan.Zero, PauseMax);
            return;
        }

        Close();
        IReadOnlyList<MemberProcess> running = _cluster.Running;
        if (running.Count > 0)
            Open(_world.Pick(running));
    }

    private void Close()
    {
        WatchStream? old = _stream;
        if (old is not null && _process is { HasEnded: false } process)
            process.Do(old.Close);
        _stream = null;
        _process = null;
    }

    private void Open(MemberProcess process)
    {
        if (process.IsPaused)
            return;
        WatchStream? stream = null;
        stream = process.Member.Watches.OpenStream(
            () => process.After(process.Step() + PauseLeft(), () => Drain(process, stream!)));
        _process = process;
        _stream = stream;
        foreach (ResumingWatcher watcher in _watchers)
        {
            WatchCreate request = watcher.Resume();
            process.Note(TraceKind.Watched, _number, request.StartRevision, "opened");
            process.Do(() => stream.Create(request));
        }
    }

    private TimeSpan PauseLeft() => _pausedUntil > _world.Now ? _pausedUntil - _world.Now : TimeSpan.Zero;

    // Simulates the server loop that writes responses to the client.
    private void Drain(MemberProcess process, WatchStream stream)
    {
        while (stream == _stream && stream.TryRead(out WatchOutput? output))
        {
            WatchResponse? response = Parse(output);

            // Responses on one connection arrive in order.
            TimeSpan arrival = _world.Now + _latency.Draw();
            _lastArrival = arrival > _lastArrival ? arrival : _lastArrival;
            _world.After(_lastArrival - _world.Now, () => OnResponse(process, stream, response));
            if (response is null)
                return;
        }
    }

    // Returns null if the stream fails, because a compaction has removed a revision that was not buffered.
    private static WatchResponse? Parse(WatchOutput output)
    {
        var encoded = new ArrayBufferWriter<byte>();
        output.WriteTo(encoded);
        while (output.HasMore)
            output.WriteMore(encoded);
        return output.Error == KvError.None ? WatchResponse.Parser.ParseFrom(encoded.WrittenSpan) : null;
    }

    private void OnResponse(MemberProcess process, WatchStream from, WatchResponse? response)
    {
        if (from != _stream)
            return;
        if (response is { WatchId: AllWatchers })
            _watchers.ForEach(watcher => watcher.OnResponse(process, response));
        else if (response is not null)
            _watchers[(int)response.WatchId].OnResponse(process, response);

        if (response is null or { Canceled: true }
            || (_isErratic && _world.Chance(response.Fragment ? BreakAtFragmentChance : BreakChance)))
        {
            Close();
        }
    }
}
