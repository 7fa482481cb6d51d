using Etcdserverpb;
using Google.Protobuf;
using Kv.Store;

namespace Kv.Node.Tests.Store;

public sealed class RequestCostTests
{
    [Fact]
    public void The_cost_counts_long_keys_after_short_ones()
    {
        using var store = new StoreHarness();
        store.Apply(Some.Txn(Some.Puts(500)));
        store.Put(new string('z', 100_000));

        var cost = RequestCost.OfDelete(store.Store, Some.Delete("k", "\0").ToByteArray(), RequestCost.AllKeys);
        Assert.InRange(cost.DeletionBytes, 1e5, 2e5);
    }

    [Fact]
    public void The_cost_counts_the_live_keys_of_the_larger_branch()
    {
        using var store = new StoreHarness();
        for (int number = 1000; number < 3000; number++)
            store.Put($"{number}");
        store.Apply(Some.Delete("1000", "1500"));
        var nested = new RequestOp { RequestTxn = new TxnRequest { Success = { Delete("2900", "\0") } } };
        var txn = new TxnRequest { Success = { Delete("1500", "") }, Failure = { Delete("1", "2"), nested } };

        var cost = RequestCost.OfTxn(store.Store, txn.ToByteArray(), RequestCost.AllKeys);
        Assert.Equal((600, 600 * 109 / 2), (cost.DeletedKeys, cost.DeletionBytes));
        Assert.InRange(RequestCost.OfTxn(store.Store, txn.ToByteArray(), keysMax: 2).DeletedKeys, 3, 599);
    }

    [Fact]
    public void A_transaction_is_measured_only_until_it_is_too_large()
    {
        using var store = new StoreHarness();
        store.Apply(Some.Txn(Some.Puts(8000)));
        store.Store.AnswerBytesMax = 1024;
        var all = new RequestOp { RequestRange = new() { Key = "\0".Bytes(), RangeEnd = "\0".Bytes() } };

        var cost = RequestCost.OfTxn(
            store.Store, new TxnRequest { Success = { all, all, all } }.ToByteArray(), RequestCost.AllKeys);

        Assert.InRange(cost.VisitedKeys, 8000, 15_999);
        Assert.True(cost.IsTooLargeFor(store.Store));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    [InlineData(1500)]
    public void The_estimate_of_a_range_covers_what_its_response_holds(int limit)
    {
        using var store = new StoreHarness();
        store.Apply(Some.Txn(Some.Puts(8000)));
        store.Settle();
        byte[] request =
            new RangeRequest { Key = "key".Bytes(), RangeEnd = "kez".Bytes(), Limit = limit }.ToByteArray();
        RangeRequestView.TryRead(request, out RangeRequestView range);
        var cost = RequestCost.OfRange(store.Store, range, RequestCost.AllKeys);

        using RangeReply reply = store.Store.Range(request, StoreHarness.Header);
        Assert.InRange(cost.ResponseBytes, reply.Shrink(), reply.Shrink() + 16_384);
        Assert.True(cost.IsLong);
    }

    private static RequestOp Delete(string key, string end) => Some.Op(Some.Delete(key, end));
}
