using Etcdserverpb;
using Google.Protobuf;
using Mvccpb;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>Replaces and deletes large values, and checks the previous values in the responses. Each round has its own
/// keys, because a write that timed out can be applied during a later round. The versions show whether a rejected
/// write was applied after all.</summary>
public sealed class PreviousValueWriter(SingleConnection connection)
    : WellBehavedClient(connection, TimeSpan.FromSeconds(3))
{
    private const int ValueBytes = 256 * 1024;

    private long _round;

    protected override async Task<bool> RoundAsync()
    {
        _round++;
        Assert.Null((await CallAsync<PutResponse>("KV/Put", Put("a", version: 1))).PrevKv);
        Check((await CallAsync<PutResponse>("KV/Put", Put("a", version: 2))).PrevKv, "a", version: 1);

        var txn = new TxnRequest
        {
            Success =
            {
                new RequestOp { RequestPut = Put("a", version: 3) },
                new RequestOp { RequestPut = Put("b", version: 1) },
                new RequestOp { RequestRange = new RangeRequest { Key = Key(_round, "a") } },
            },
        };
        TxnResponse done = await CallAsync<TxnResponse>("KV/Txn", txn);
        Assert.Equal(3, done.Responses.Count);
        Check(done.Responses[0].ResponsePut.PrevKv, "a", version: 2);
        Assert.Null(done.Responses[1].ResponsePut.PrevKv);
        Check(Assert.Single(done.Responses[2].ResponseRange.Kvs), "a", version: 3);

        // This also deletes the keys of earlier rounds that failed.
        var delete = new DeleteRangeRequest { Key = Key(0, ""), RangeEnd = Key(_round + 1, ""), PrevKv = true };
        DeleteRangeResponse deleted = await CallAsync<DeleteRangeResponse>("KV/DeleteRange", delete);
        Assert.Equal(deleted.Deleted, deleted.PrevKvs.Count);
        Assert.InRange(deleted.Deleted, 2, 2 * _round);
        Assert.All(deleted.PrevKvs, each => NumberedValue.Check(each.Value, ValueBytes));
        Check(deleted.PrevKvs[^2], "a", version: 3);
        Check(deleted.PrevKvs[^1], "b", version: 1);
        return true;
    }

    private ByteString Key(long round, string name) =>
        ByteString.CopyFromUtf8($"previous/{Connection.Member.Settings.Name}/{round:d9}/{name}");

    private long NumberOf(long version) => (_round * 10) + version;

    private PutRequest Put(string name, long version) =>
        new() { Key = Key(_round, name), Value = NumberedValue.Of(NumberOf(version), ValueBytes), PrevKv = true };

    private void Check(KeyValue found, string name, long version)
    {
        Assert.NotNull(found);
        Assert.Equal((Key(_round, name).ToStringUtf8(), version), (found.Key.ToStringUtf8(), found.Version));
        Assert.Equal(NumberOf(version), NumberedValue.Check(found.Value, ValueBytes));
    }
}
