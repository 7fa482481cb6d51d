using Etcdserverpb;
using Google.Protobuf;
using static Etcdserverpb.WatchCreateRequest.Types;

namespace Kv.Interop.Tests.Differential;

/// <summary>Generates all requests of a run. They depend only on the seed and on the model's revisions, so a seed
/// always gives the same requests, whatever happens to the cluster.</summary>
internal sealed class RequestGenerator
{
    // No lease may expire during a run, because the model and the cluster would revoke it at different moments.
    private const int LeaseSecondsMin = 1_000_000;

    private readonly Random _random;
    private readonly KeySpace _keys;
    private readonly KeyRequests _requests;
    private readonly Transactions _transactions;
    private readonly int _writesPerCompaction;

    public RequestGenerator(Random random)
    {
        _random = random;
        Revisions = new Revisions(random);
        _keys = new KeySpace(random, keyCount: random.Pick(12, 100, 2000));
        _requests = new KeyRequests(random, _keys, Revisions);
        _transactions = new Transactions(random, _keys, Revisions, _requests);
        _writesPerCompaction = random.Pick(150, 1000);
    }

    public Revisions Revisions { get; }

    /// <summary>Either one write, or several reads. The reads can be sent at the same time, which is faster.</summary>
    public IMessage[] NextStep()
    {
        if (!_random.OneIn(6))
            return [NextWrite()];
        return [.. Enumerable.Range(0, _random.Next(1, 16)).Select(_ => NextRead())];
    }

    private IMessage NextWrite()
    {
        if (_random.OneIn(_writesPerCompaction))
            return new CompactionRequest { Revision = Math.Max(1, Revisions.NextAny()), Physical = _random.OneIn(4) };
        return _random.Next(100) switch
        {
            < 45 => _requests.NextPut(),
            < 53 => _requests.NextDeletion(),
            < 95 => _transactions.NextWriting(),
            < 99 => new LeaseGrantRequest { ID = _keys.NextLease(), TTL = LeaseSecondsMin + _random.Next(1000) },
            _ => new LeaseRevokeRequest { ID = _keys.NextLease() },
        };
    }

    /// <summary>A compaction that succeeds. The current revision must not be compacted yet.</summary>
    public CompactionRequest NextValidCompaction() =>
        new() { Revision = _random.NextInt64(Revisions.Compacted + 1, Revisions.Current + 1) };

    public TxnRequest NextWriteOfTwoKeys() => _transactions.NextWithTwoPuts();

    /// <summary>A watcher that starts now, in the near future, or at a past revision after the last compaction.
    /// </summary>
    public WatchCreateRequest NextLiveWatch() => NextWatchFrom(_random.Pick(
        0, Revisions.Current + _random.Next(1, 20), Revisions.NextReadable() + 1));

    /// <summary>A watcher that starts in the past, or is canceled because its start has been compacted.</summary>
    public WatchCreateRequest NextReplay()
    {
        bool isCompacted = Revisions.Compacted > 1 && _random.OneIn(4);
        return NextWatchFrom(isCompacted ? Revisions.Compacted - 1 : Revisions.NextReadable() + 1);
    }

    private WatchCreateRequest NextWatchFrom(long revision)
    {
        (ByteString key, ByteString end) = _random.OneIn(2) ? _keys.NextWideRange() : _keys.NextNarrowRange(20);
        var watch = new WatchCreateRequest
        {
            Key = key,
            RangeEnd = end,
            StartRevision = revision,
            PrevKv = _random.OneIn(2),
        };
        watch.Filters.AddRange(Enum.GetValues<FilterType>().Where(_ => _random.OneIn(4)));
        return watch;
    }

    private IMessage NextRead() => _random.Next(100) switch
    {
        < 80 => _requests.NextRange(),
        < 95 => _transactions.NextReadOnly(),
        < 98 => new LeaseTimeToLiveRequest { ID = _keys.NextLease(), Keys = !_random.OneIn(4) },
        98 => new LeaseKeepAliveRequest { ID = _keys.NextLease() },
        _ => new LeaseLeasesRequest(),
    };
}
