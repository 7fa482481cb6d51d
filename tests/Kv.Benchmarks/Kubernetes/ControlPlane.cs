using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>The objects of an imitated Kubernetes cluster. They stay from one trial to the next, and only grow, so a
/// trial after a larger one has more objects in its store than it needs.</summary>
/// <param name="warmupWrites">Enough to push the large entries that created the objects out of the members' logs. etcd
/// keeps up to 15,000 entries in memory.</param>
public sealed class ControlPlane(Profile profile, StoreClient store, int warmupWrites)
{
    private const int FirstNewEvent = 1 << 30;

    private static readonly ByteString CompactionKey = ByteString.CopyFromUtf8($"{ObjectType.Root}compact_rev_key");

    private readonly KV.KVClient _kv = store.Kv;
    private readonly Lease.LeaseClient _leases = store.Leases;
    private readonly Lock _lock = new();
    private (Task<long>? Id, int Keys, int Seconds) _lease;
    private int _events = FirstNewEvent;
    private int _nodes;

    public Profile Profile => profile;

    public ObjectType Heartbeats { get; } = new("leases", Profile.HeartbeatBytes, store);

    public ObjectType Nodes { get; } = new("minions", Profile.ObjectBytes, store);

    public ObjectType Pods { get; } = new("pods", Profile.ObjectBytes, store);

    /// <summary>The one type that API servers do not watch.</summary>
    public ObjectType Events { get; } = new("events", Profile.EventBytes, store);

    public IReadOnlyList<ObjectType> Quiet { get; } =
        [.. Enumerable.Range(0, Profile.QuietTypes).Select(index => new ObjectType($"quiet-{index}", 0, store))];

    public async Task<bool> IsStoreEmptyAsync(CancellationToken cancellationToken)
    {
        var zero = ByteString.CopyFrom(0);
        var all = new RangeRequest { Key = zero, RangeEnd = zero, CountOnly = true };
        return (await _kv.RangeAsync(all, cancellationToken: cancellationToken)).Count == 0;
    }

    /// <returns>The store's revision afterwards.</returns>
    public async Task<long> GrowAsync(int nodes, CancellationToken cancellationToken)
    {
        await Heartbeats.FillAsync(nodes, grant: null, cancellationToken);
        await Nodes.FillAsync(profile.HasPods ? nodes : 0, grant: null, cancellationToken);
        await Pods.FillAsync(nodes * profile.PodsPerNode, grant: null, cancellationToken);
        await Events.FillAsync(
            (int)(nodes * profile.EventsPerSecond * Profile.EventSeconds),
            keys => LeaseAsync(keys, Profile.EventSeconds),
            cancellationToken);

        var put = new PutRequest { Key = CompactionKey };
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = 200, CancellationToken = cancellationToken };
        await Parallel.ForAsync(
            0,
            nodes > _nodes ? warmupWrites : 0,
            parallel,
            async (_, token) => await _kv.PutAsync(put, cancellationToken: token));
        _nodes = Math.Max(_nodes, nodes);

        // The trial starts from a store without history, and without the work of an earlier compaction.
        long revision = (await _kv.PutAsync(put, cancellationToken: cancellationToken)).Header.Revision;
        await _kv.CompactAsync(
            new CompactionRequest { Revision = revision, Physical = true }, cancellationToken: cancellationToken);
        return (await _kv.PutAsync(put, cancellationToken: cancellationToken)).Header.Revision;
    }

    /// <param name="seconds">The event's life.</param>
    public async Task AddEventAsync(int seconds) =>
        await Events.CreateAsync(Interlocked.Increment(ref _events), await LeaseAsync(1, seconds));

    public async Task CompactAsync(long revision, CancellationToken cancellationToken)
    {
        await _kv.PutAsync(new PutRequest { Key = CompactionKey }, cancellationToken: cancellationToken);
        await _kv.CompactAsync(new CompactionRequest { Revision = revision }, cancellationToken: cancellationToken);
    }

    /// <summary>Makes the next event take a new lease.</summary>
    public void EndLease()
    {
        lock (_lock)
            _lease = default;
    }

    private Task<long> LeaseAsync(int keys, int seconds)
    {
        lock (_lock)
        {
            if (_lease.Id is null || _lease.Seconds != seconds || _lease.Keys + keys > Profile.EventsPerLease)
                _lease = (GrantAsync(seconds), 0, seconds);
            _lease.Keys += keys;
            return _lease.Id;
        }
    }

    private async Task<long> GrantAsync(int seconds)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var request = new LeaseGrantRequest { TTL = seconds };
        return (await _leases.LeaseGrantAsync(request, cancellationToken: limit.Token)).ID;
    }
}
