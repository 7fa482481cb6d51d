using System.Buffers.Binary;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>The objects of one type, which are written as an API server writes them: in a transaction that compares the
/// revision. A value begins with the time at which its write was due.</summary>
public sealed class ObjectType
{
    /// <summary>The prefix of all keys that the benchmark writes.</summary>
    public const string Root = "/kv-bench/";

    private const int PutsPerFill = 64;
    private const int ConflictsMax = 5;

    private readonly string _name;
    private readonly byte[] _value;
    private readonly KV.KVClient[] _servers;
    private long[] _revisions = [];

    public ObjectType(string name, int valueBytes, StoreClient store)
    {
        (_name, _value, Connections) = (name, new byte[valueBytes], store.Connect());
        _servers = [.. Connections.Select(each => new KV.KVClient(each))];
        new Random(valueBytes).NextBytes(_value);
    }

    public CallInvoker[] Connections { get; }

    public ByteString Start => ByteString.CopyFromUtf8($"{Root}{_name}/");

    public ByteString End => ByteString.CopyFromUtf8($"{Root}{_name}0");

    /// <summary>The acknowledged writes since this was last replaced.</summary>
    public RevisionSum Written { get; set; } = new();

    /// <summary>Creates objects until there are so many.</summary>
    /// <param name="grant">Gives the lease for the next few objects.</param>
    public async Task FillAsync(int count, Func<int, Task<long>>? grant, CancellationToken cancellationToken)
    {
        int present = _revisions.Length;
        Array.Resize(ref _revisions, Math.Max(present, count));
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = 4, CancellationToken = cancellationToken };
        IEnumerable<int[]> groups = Enumerable.Range(present, _revisions.Length - present).Chunk(PutsPerFill);
        await Parallel.ForEachAsync(groups, parallel, async (group, token) =>
        {
            long lease = grant is null ? 0 : await grant(group.Length);
            var puts = new TxnRequest { Success = { group.Select(index => Put(KeyOf(index), _value, lease)) } };
            TxnResponse done = await _servers[0].TxnAsync(puts, cancellationToken: token);
            _revisions.AsSpan(group[0], group.Length).Fill(done.Header.Revision);
        });
    }

    /// <summary>Updates or deletes an object, or creates it if it is missing.</summary>
    public async Task WriteAsync(int index, bool deletes, long due, CancellationToken cancellationToken)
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
            TxnResponse done = await ServerOf(index).TxnAsync(txn, cancellationToken: cancellationToken);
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
    public async Task CreateAsync(int index, long lease, CancellationToken cancellationToken)
    {
        ByteString key = KeyOf(index);
        TxnRequest txn = Guard(key, revision: 0, Put(key, _value, lease));
        if (!(await ServerOf(index).TxnAsync(txn, cancellationToken: cancellationToken)).Succeeded)
            throw new RpcException(new Status(StatusCode.Aborted, $"{key.ToStringUtf8()} exists already"));
    }

    public Task<RangeResponse> GetAsync(int index, CancellationToken cancellationToken) => ServerOf(index)
        .RangeAsync(new RangeRequest { Key = KeyOf(index) }, cancellationToken: cancellationToken).ResponseAsync;

    public Task<RangeResponse> CountAsync(CancellationToken cancellationToken) => _servers[0].RangeAsync(
        new RangeRequest { Key = Start, RangeEnd = End, CountOnly = true },
        cancellationToken: cancellationToken).ResponseAsync;

    /// <summary>Reads the first objects in pages, all at one revision.</summary>
    public async Task ListAsync(int count, CancellationToken cancellationToken)
    {
        var page = new RangeRequest { Key = Start, RangeEnd = End };
        for (bool hasMore = true; hasMore && count > 0; count -= Profile.PageKeys)
        {
            page.Limit = Math.Min(count, Profile.PageKeys);
            RangeResponse read = await _servers[^1].RangeAsync(page, cancellationToken: cancellationToken);
            page.Revision = page.Revision == 0 ? read.Header.Revision : page.Revision;
            hasMore = read.More;
            if (hasMore)
                page.Key = ByteString.CopyFrom([.. read.Kvs[^1].Key, 0]);
        }
    }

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

    private KV.KVClient ServerOf(int index) => _servers[index % _servers.Length];

    // Names are spread over the key space, as generated ones are.
    private ByteString KeyOf(int index) => ByteString.CopyFromUtf8(
        $"{Root}{_name}/namespace-{index % 97:d2}/object-{unchecked((uint)index * 2654435761):x8}");
}
