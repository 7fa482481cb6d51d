using System.Buffers.Binary;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Benchmarks.Lean;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>The objects of one type, which are written as an API server writes them: in a transaction that compares the
/// revision. A value begins with the time at which its write was due.</summary>
public sealed class ObjectType
{
    /// <summary>The prefix of all keys that the benchmark writes.</summary>
    public const string Root = "/kv-bench/";

    public const int PutsPerFill = 128;

    private const int ConflictsMax = 20;

    private readonly string _name;
    private readonly byte[] _value;
    private readonly StoreClient _store;
    private long[] _revisions = [];
    private int _rewritten;

    public ObjectType(string name, int valueBytes, StoreClient store)
    {
        (_name, _value, _store, Connections) = (name, new byte[valueBytes], store, store.Connect());
        new Random(valueBytes).NextBytes(_value);
    }

    public IReadOnlyList<LeanConnection> Connections { get; }

    public ByteString Start => ByteString.CopyFromUtf8($"{Root}{_name}/");

    public ByteString End => ByteString.CopyFromUtf8($"{Root}{_name}0");

    /// <summary>The acknowledged writes of single objects.</summary>
    public RevisionSum Written { get; } = new();

    /// <summary>Creates the objects, many in each transaction.</summary>
    /// <param name="grant">Gives the lease for the next few objects.</param>
    public async Task FillAsync(int count, Func<int, Task<long>>? grant, CancellationToken cancellationToken)
    {
        _revisions = new long[count];
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = 8, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(Enumerable.Range(0, count).Chunk(PutsPerFill), parallel, PutAsync);

        async ValueTask PutAsync(int[] group, CancellationToken token)
        {
            long lease = grant is null ? 0 : await grant(group.Length);
            var puts = new TxnRequest { Success = { group.Select(index => Put(KeyOf(index), _value, lease)) } };
            TxnResponse done = await _store.Kv.TxnAsync(puts, cancellationToken: token);
            _revisions.AsSpan(group[0], group.Length).Fill(done.Header.Revision);
        }
    }

    /// <summary>A put of the next object in turn, which leaves history. Not thread-safe.</summary>
    public RequestOp NextRewrite(long lease) => Put(KeyOf(_rewritten++ % _revisions.Length), _value, lease);

    /// <summary>Reads the revisions of the objects that <see cref="FillAsync"/> created.</summary>
    public async Task LoadRevisionsAsync(CancellationToken cancellationToken)
    {
        RangeResponse all = await _store.Kv.RangeAsync(
            new RangeRequest { Key = Start, RangeEnd = End, KeysOnly = true }, cancellationToken: cancellationToken);
        var revisions = all.Kvs.ToDictionary(each => each.Key, each => each.ModRevision);
        _revisions = [.. Enumerable.Range(0, revisions.Count).Select(index => revisions[KeyOf(index)])];
    }

    /// <summary>Updates or deletes an object, or creates it if it is missing.</summary>
    public async Task WriteAsync(int index, bool deletes, long due)
    {
        ByteString key = KeyOf(index);
        for (int conflicts = 0; conflicts < ConflictsMax; conflicts++)
        {
            long revision = _revisions[index];
            bool isDeletion = deletes && revision != 0;
            TxnRequest txn = Guard(key, revision, isDeletion
                ? new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = key } }
                : Put(key, Stamp(due), lease: 0));
            if (revision != 0 || conflicts > 0)
                txn.Failure.Add(new RequestOp { RequestRange = new RangeRequest { Key = key } });
            TxnResponse done = await SendAsync(index, txn);
            if (done.Succeeded)
            {
                _revisions[index] = isDeletion ? 0 : done.Header.Revision;
                Written.Add(done.Header.Revision);
                return;
            }

            _revisions[index] = done.Responses is [{ ResponseRange.Kvs: [var found] }] ? found.ModRevision : 0;
        }

        throw new RpcException(new Status(StatusCode.Aborted, $"{key.ToStringUtf8()} keeps changing"));
    }

    /// <summary>Creates an object that is never written again.</summary>
    public async Task CreateAsync(int index, long lease)
    {
        ByteString key = KeyOf(index);
        TxnRequest txn = Guard(key, revision: 0, Put(key, _value, lease));
        if (!(await SendAsync(index, txn)).Succeeded)
            throw new RpcException(new Status(StatusCode.Aborted, $"{key.ToStringUtf8()} exists already"));
    }

    public Task<RangeResponse> GetAsync(int index) => ServerOf(index)
        .CallAsync("/etcdserverpb.KV/Range", new RangeRequest { Key = KeyOf(index) }, RangeResponse.Parser);

    public Task<RangeResponse> CountAsync(CancellationToken cancellationToken) => _store.Kv.RangeAsync(
        new RangeRequest { Key = Start, RangeEnd = End, CountOnly = true },
        cancellationToken: cancellationToken).ResponseAsync;

    private static TxnRequest Guard(ByteString key, long revision, RequestOp change) => new()
    {
        Compare = { new Compare { Key = key, Target = Compare.Types.CompareTarget.Mod, ModRevision = revision } },
        Success = { change },
    };

    private static RequestOp Put(ByteString key, byte[] value, long lease) => new()
    {
        RequestPut = new PutRequest { Key = key, Value = UnsafeByteOperations.UnsafeWrap(value), Lease = lease },
    };

    private byte[] Stamp(long due)
    {
        byte[] value = [.. _value];
        BinaryPrimitives.WriteInt64LittleEndian(value, due);
        return value;
    }

    private Task<TxnResponse> SendAsync(int index, TxnRequest txn) =>
        ServerOf(index).CallAsync("/etcdserverpb.KV/Txn", txn, TxnResponse.Parser);

    private LeanConnection ServerOf(int index) => Connections[index % Connections.Count];

    // Names are spread over the key space, as generated ones are.
    private ByteString KeyOf(int index) => ByteString.CopyFromUtf8(
        $"{Root}{_name}/namespace-{index % 97:d2}/object-{unchecked((uint)index * 2654435761):x8}");
}
