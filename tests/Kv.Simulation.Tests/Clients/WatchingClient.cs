using System.Buffers;
using Etcdserverpb;
using Kv.Simulation.Tests.Hosts;
using Kv.Simulation.Tests.World;
using Kv.Store.Watching;
using Kv.Testing;
using Kv.Testing.Linearizability;
using Cluster = Kv.Simulation.Tests.Hosts.Cluster;

namespace Kv.Simulation.Tests.Clients;

/// <summary>Watches all keys, switching between members and resuming where it left off. Despite any faults, it must
/// receive each revision once, in order and without gaps, unless the revision was compacted first.</summary>
internal sealed class WatchingClient
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan UsualDelay = TimeSpan.FromMilliseconds(0.5);
    private static readonly byte[] AllKeys = [0];

    private readonly SimulatedWorld _world;
    private readonly Cluster _cluster;
    private readonly WatchedRevisions _watched;
    private readonly RandomLatency _latency;
    private readonly int _number;
    private readonly double _moveChance;
    private MemberProcess? _process;
    private WatchStream? _stream;
    private TimeSpan _lastArrival;

    public WatchingClient(
        SimulatedWorld world, Cluster cluster, WatchedRevisions watched, int number, double moveChance)
    {
        _world = world;
        _cluster = cluster;
        _watched = watched;
        _number = number;
        _moveChance = moveChance;
        _latency = new RandomLatency(world, UsualDelay);
        _world.After(Look, Keep);
    }

    /// <summary>The next expected revision.</summary>
    public long Next { get; private set; } = 2;

    /// <summary>The number of times the watch was cancelled by a compaction.</summary>
    public int Misses { get; private set; }

    /// <summary>Opens a stream if there is none, and occasionally switches to another member.</summary>
    private void Keep()
    {
        _world.After(Look, Keep);
        if (_stream is not null && _process is { HasEnded: false } && !_world.Chance(_moveChance))
            return;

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
        stream = process.Member.Watches.OpenStream(() => process.After(process.Step(), () => Drain(process, stream!)));
        _process = process;
        _stream = stream;
        process.Note(TraceKind.Watched, _number, Next, "opened");
        process.Do(() => stream.Create(new WatchCreate(WatchRange.Of(default, AllKeys), StartRevision: Next)));
    }

    // Simulates the server loop that writes responses to the client.
    private void Drain(MemberProcess process, WatchStream stream)
    {
        while (stream == _stream && stream.TryRead(out WatchOutput? output))
        {
            var encoded = new ArrayBufferWriter<byte>();
            output.WriteTo(encoded);
            WatchResponse response = WatchResponse.Parser.ParseFrom(encoded.WrittenSpan);

            // Responses on one connection arrive in order.
            TimeSpan arrival = _world.Now + _latency.Draw();
            _lastArrival = arrival > _lastArrival ? arrival : _lastArrival;
            _world.After(_lastArrival - _world.Now, () => OnResponse(process, stream, response));
        }
    }

    private void OnResponse(MemberProcess process, WatchStream from, WatchResponse response)
    {
        if (from != _stream)
            return;
        if (response.Canceled)
        {
            OnCanceled(response);
            return;
        }

        for (int first = 0; first < response.Events.Count;)
        {
            long revision = response.Events[first].Kv.ModRevision;
            int end = first;
            while (end < response.Events.Count && response.Events[end].Kv.ModRevision == revision)
                end++;
            OnRevision(process, revision, [.. response.Events.Take(first..end).Select(EtcdMessages.ToChange)]);
            first = end;
        }

        if (response.Events.Count > 0)
            Require(response.Header.Revision >= Next - 1, $"a header of {response.Header.Revision}", process);
    }

    private void OnCanceled(WatchResponse response)
    {
        if (response.CompactRevision < Next)
            throw new SimulationFailedException($"watcher {_number} was sent away at {Next}: {response}");

        // The compact revision itself may be incomplete, so resume after it.
        Misses++;
        Next = response.CompactRevision + 1;
        Close();
    }

    private void OnRevision(MemberProcess process, long revision, ObservedChange[] changes)
    {
        Require(revision >= Next, $"revision {revision} again", process);
        bool mayMiss = revision == Next + 1 && _watched.IsCompactedAt(Next);
        Require(revision == Next || mayMiss, $"revision {revision}", process);
        Next = revision + 1;
        process.Note(TraceKind.Watched, _number, revision);
        _watched.Add(revision, changes, _world.Now, $"watcher {_number} of member {process.Host.Id}");
    }

    private void Require(bool isSo, string reported, MemberProcess process)
    {
        if (!isSo)
        {
            throw new SimulationFailedException(
                $"watcher {_number} was to be told of revision {Next}, "
                + $"and was told by {process.Host.Id} of {reported}");
        }
    }
}
