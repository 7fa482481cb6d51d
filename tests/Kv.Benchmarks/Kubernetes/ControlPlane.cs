using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>The objects of an imitated Kubernetes cluster.</summary>
public sealed class ControlPlane(Profile profile, int nodes, StoreClient store)
{
    private const int FirstNewEvent = 1 << 30;

    private static readonly ByteString CompactionKey = ByteString.CopyFromUtf8($"{ObjectType.Root}compact_rev_key");

    // Marks a filled store that no trial has used. Its revision separates the objects from the history.
    private static readonly ByteString FilledKey = ByteString.CopyFromUtf8($"{ObjectType.Root}filled");

    private readonly KV.KVClient _kv = store.Kv;
    private readonly Lease.LeaseClient _leases = store.Leases;
    private readonly Lock _lock = new();
    private (Task<long>? Id, int Keys, int Seconds) _lease;
    private int _events = FirstNewEvent;

    public Profile Profile => profile;

    public int NodeCount => nodes;

    public ObjectType Heartbeats { get; } = new("leases", Profile.HeartbeatBytes, store);

    public ObjectType Nodes { get; } = new("minions", Profile.ObjectBytes, store);

    public ObjectType Pods { get; } = new("pods", Profile.ObjectBytes, store);

    /// <summary>The one type that API servers do not watch.</summary>
    public ObjectType Events { get; } = new("events", Profile.EventBytes, store);

    public IReadOnlyList<ObjectType> Quiet { get; } =
        [.. Enumerable.Range(0, Profile.QuietTypes).Select(index => new ObjectType($"quiet-{index}", 0, store))];

    private ByteString Size => ByteString.CopyFromUtf8($"{nodes} nodes with {profile.PodsPerNode} pods each");

    /// <summary>Whether nothing was ever written to the store.</summary>
    public async Task<bool> IsStoreEmptyAsync(CancellationToken cancellationToken) =>
        (await CountAsync("\0", "\0", cancellationToken)).Header.Revision <= 1;

    public async Task<bool> IsOneClusterAsync()
    {
        var request = new RangeRequest { Key = FilledKey };
        RangeResponse[] answers = await Task.WhenAll(Heartbeats.Connections.Select(
            each => each.CallAsync("/etcdserverpb.KV/Range", request, RangeResponse.Parser)));
        return answers.DistinctBy(each => each.Header.ClusterId).Count() == 1;
    }

    /// <summary>The types that API servers watch and list.</summary>
    public IEnumerable<ObjectType> Cached => [Heartbeats, Nodes, Pods, .. Quiet];

    /// <summary>Creates the objects, and then writes the history of five minutes.</summary>
    /// <param name="age">The periods of writes and compactions before that, which leave free and half-empty pages.
    /// </param>
    public async Task FillAsync(int age, CancellationToken token)
    {
        Task<long> Grant(int keys) => LeaseAsync(keys, Profile.EventSeconds);
        await Heartbeats.FillAsync(nodes, grant: null, token);
        await Nodes.FillAsync(profile.HasPods ? nodes : 0, grant: null, token);
        await Pods.FillAsync(nodes * profile.PodsPerNode, grant: null, token);
        await Events.FillAsync((int)(nodes * profile.EventsPerSecond * Profile.EventSeconds), Grant, token);
        for (int period = 0; period < age; period++)
        {
            long start = await PutAsync(token);
            await Parallel.ForEachAsync(MixWritesAsync(seed: period), token, WriteAsync);
            await CompactAsync(start, token);
        }

        await _kv.PutAsync(new PutRequest { Key = FilledKey }, cancellationToken: token);
        await Parallel.ForEachAsync(MixWritesAsync(seed: age), token, WriteAsync);
        await _kv.PutAsync(new PutRequest { Key = FilledKey, Value = Size }, cancellationToken: token);
    }

    /// <summary>Takes over a store that was filled for this size, and runs the compaction that came before its history.
    /// </summary>
    /// <returns>The store's revision afterwards, or null if it is another store. That is left unchanged.</returns>
    public async Task<long?> OpenAsync(CancellationToken token)
    {
        RangeResponse filled = await _kv.RangeAsync(new RangeRequest { Key = FilledKey }, cancellationToken: token);
        if (filled.Kvs is not [var mark] || mark.Value != Size)
            return null;
        long own = (await CountAsync(ObjectType.Root, $"{ObjectType.Root}~", token)).Count;
        if (mark.ModRevision != filled.Header.Revision || own != (await CountAsync("\0", "\0", token)).Count)
            return null; // another client has written
        await _kv.DeleteRangeAsync(new DeleteRangeRequest { Key = FilledKey }, cancellationToken: token);
        await CompactAsync(mark.CreateRevision, token);
        foreach (ObjectType type in (ObjectType[])[Heartbeats, Nodes, Pods])
            await type.LoadRevisionsAsync(token);
        return await PutAsync(token);
    }

    /// <param name="seconds">The event's life.</param>
    public async Task AddEventAsync(int seconds) =>
        await Events.CreateAsync(Interlocked.Increment(ref _events), await LeaseAsync(1, seconds));

    /// <summary>Compacts as Kubernetes does, which does not ask for a physical compaction. Returns when all members
    /// have removed the history.</summary>
    public async Task CompactAsync(long revision, CancellationToken cancellationToken)
    {
        await PutAsync(cancellationToken);
        await _kv.CompactAsync(new CompactionRequest { Revision = revision }, cancellationToken: cancellationToken);
        await Task.WhenAll(store.Members.Select(member => UntilCompactedAsync(member, revision, cancellationToken)));
    }

    /// <summary>Makes the next event take a new lease.</summary>
    public void EndLease()
    {
        lock (_lock)
            _lease = default;
    }

    // Both programs refuse a repeated physical compaction only after they have finished the first one. The call has no
    // deadline, because kv-node would hurry to meet it.
    private static async Task UntilCompactedAsync(KV.KVClient member, long revision, CancellationToken token)
    {
        try
        {
            var repeated = new CompactionRequest { Revision = revision, Physical = true };
            await member.CompactAsync(repeated, cancellationToken: token);
        }
        catch (RpcException refused) when (refused.StatusCode == StatusCode.OutOfRange)
        {
            // The revision has been compacted.
        }
    }

    // The writes of one compaction period. A transaction must not have a key twice, so it has at most one put per node.
    private async IAsyncEnumerable<TxnRequest> MixWritesAsync(int seed)
    {
        IEnumerable<ObjectType> Writes(ObjectType type, double perSecond) =>
            Enumerable.Repeat(type, (int)(nodes * perSecond * Profile.CompactionPeriod.TotalSeconds));
        ObjectType[] writes =
        [
            .. Writes(Heartbeats, Profile.HeartbeatsPerSecond), .. Writes(Nodes, profile.StatusesPerSecond),
            .. Writes(Pods, profile.PodWritesPerSecond), .. Writes(Events, profile.EventsPerSecond),
        ];
        new Random(seed).Shuffle(writes);
        foreach (ObjectType[] group in writes.Chunk(Math.Min(nodes, ObjectType.PutsPerFill)))
        {
            int events = group.Count(type => type == Events);
            long lease = events > 0 ? await LeaseAsync(events, Profile.EventSeconds) : 0;
            yield return new() { Success = { group.Select(type => type.NextRewrite(type == Events ? lease : 0)) } };
        }
    }

    private async ValueTask WriteAsync(TxnRequest puts, CancellationToken token) =>
        await _kv.TxnAsync(puts, cancellationToken: token);

    private async Task<RangeResponse> CountAsync(string start, string end, CancellationToken token) =>
        await _kv.RangeAsync(
            new() { Key = ByteString.CopyFromUtf8(start), RangeEnd = ByteString.CopyFromUtf8(end), CountOnly = true },
            cancellationToken: token);

    private async Task<long> PutAsync(CancellationToken token) =>
        (await _kv.PutAsync(new PutRequest { Key = CompactionKey }, cancellationToken: token)).Header.Revision;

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
