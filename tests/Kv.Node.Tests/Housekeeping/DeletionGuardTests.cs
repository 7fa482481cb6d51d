using Etcdserverpb;
using Google.Protobuf;
using Kv.Grpc;
using Kv.Node.Tests.Logging;
using Kv.Node.Tests.Store;
using Kv.Server.Housekeeping;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Housekeeping;

public sealed class DeletionGuardTests
{
    private static readonly DeletionCost Large = new(Keys: 1_000_000, Bytes: 400_000_000);
    private static readonly DeletionCost Small = new(Keys: 50_000, Bytes: 20_000_000);

    private readonly ManualTime _time = new();
    private readonly RecordingLogger _log = new();
    private readonly CallBudget _budget = new(new CallLimits(10, 1000, 1000), refusal: default);
    private readonly ModelHeap _heap;
    private readonly DeletionGuard _guard;

    public DeletionGuardTests()
    {
        _heap = new ModelHeap(_time);
        _guard = new DeletionGuard(_heap, _budget, _time, _log);
    }

    [Fact]
    public void A_deletion_without_room_is_rejected_and_retries_do_not_collect_again()
    {
        _heap.LiveBytes = 600_000_000;
        Assert.Equal(0, CountAdmitted(Large));
        Assert.Equal((1, 20L), (_heap.Collections, _budget.Refused(CallLimit.Bytes)));
        Assert.True(_log.Has("keys=1000000 neededBytes=400000000 heapLimitBytes=1000000000"));
        Assert.Equal(20, CountAdmitted(Small));
    }

    [Fact]
    public void Concurrent_deletions_share_the_room_and_garbage_takes_none()
    {
        _heap.GarbageBytes = 700_000_000;
        Assert.Equal(2, CountAdmitted(Large));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(2, CountAdmitted(Large));
    }

    [Fact]
    public void A_full_heap_takes_all_small_deletions()
    {
        (_heap.LiveBytes, _budget.IsMemoryFull) = (890_000_000, true);
        Assert.Equal(20, CountAdmitted(Small));
    }

    [Fact]
    public void The_cost_counts_long_keys_after_short_ones()
    {
        using var store = new StoreHarness();
        store.Apply(Some.Txn(Some.Puts(500)));
        store.Put(new string('z', 100_000));

        Assert.InRange(DeletionCost.DeleteRange(store.Store, Some.Delete("k", "\0").ToByteArray()).Bytes, 1e5, 2e5);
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

        Assert.Equal(new DeletionCost(600, 600 * 89 / 2), DeletionCost.Txn(store.Store, txn.ToByteArray()));
        Assert.InRange(DeletionCost.Txn(store.Store, txn.ToByteArray(), bytesMax: 100).Keys, 3, 599);
    }

    private static RequestOp Delete(string key, string end) => Some.Op(Some.Delete(key, end));

    private int CountAdmitted(DeletionCost cost) =>
        Enumerable.Range(0, 20).Count(_ => _guard.Check(cost) == KvError.None);
}
