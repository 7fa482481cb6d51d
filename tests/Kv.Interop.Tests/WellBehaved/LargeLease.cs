using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Clusters;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>A lease with many long keys, which outlasts any test.</summary>
public sealed class LargeLease(int keyCount, int keyBytes)
{
    private const long Id = 2000;
    private const long Ttl = 1_000_000;
    private const int KeysPerTxn = 100;

    private readonly ByteString[] _keys =
    [
        .. Enumerable.Range(0, keyCount).Select(key => ByteString.CopyFromUtf8($"leased/{key:d7}".PadRight(keyBytes))),
    ];

    public static LeaseTimeToLiveRequest Lookup => new() { ID = Id, Keys = true };

    public static RangeRequest Range =>
        new() { Key = ByteString.CopyFromUtf8("leased/"), RangeEnd = ByteString.CopyFromUtf8("leased0") };

    public async Task CreateAsync(TestCluster cluster, string member)
    {
        var grant = new LeaseGrantRequest { ID = Id, TTL = Ttl };
        await cluster.AskAsync<LeaseGrantResponse>(member, "Lease/LeaseGrant", grant);
        foreach (ByteString[] keys in _keys.Chunk(KeysPerTxn))
        {
            IEnumerable<RequestOp> puts =
                keys.Select(key => new RequestOp { RequestPut = new PutRequest { Key = key, Lease = Id } });
            await cluster.AskAsync<TxnResponse>(member, "KV/Txn", new TxnRequest { Success = { puts } });
        }

        // A member answers a linearizable read only after it has applied the keys.
        foreach (string name in cluster.Nodes.Keys)
            await cluster.AskAsync<RangeResponse>(name, "KV/Range", new RangeRequest { Key = _keys[0] });
    }

    public void Check(LeaseTimeToLiveResponse response)
    {
        Assert.Equal(Ttl, response.GrantedTTL);
        CheckKeys([.. response.Keys.Order(Comparer<ByteString>.Create((a, b) => a.Span.SequenceCompareTo(b.Span)))]);
    }

    public void Check(RangeResponse response) => CheckKeys([.. response.Kvs.Select(each => each.Key)]);

    private void CheckKeys(ByteString[] found)
    {
        Assert.Equal(_keys.Length, found.Length);
        Assert.True(found.SequenceEqual(_keys), "The keys are wrong.");
    }
}
