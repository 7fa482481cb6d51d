using Etcdserverpb;

namespace Kv.Node.Tests.Store;

/// <summary>Tests the operation counters. The expected values come from a real etcd 3.5.30.</summary>
public sealed class StoreCountsTests : IDisposable
{
    private readonly StoreHarness _harness = new();

    public StoreCountsTests()
    {
        _harness.Put("b", "1");
        _before = Read();
    }

    private (long Puts, long Deletes, long Ranges, long Transactions) _before;

    public void Dispose() => _harness.Dispose();

    [Fact]
    public void A_put_counts_once_with_its_key_and_value_bytes()
    {
        long bytes = _harness.Store.Counts.PutBytes;
        _harness.Put("key", "value");

        Counted(puts: 1);
        Assert.Equal(8, _harness.Store.Counts.PutBytes - bytes);
    }

    [Fact]
    public void A_put_with_PrevKv_also_counts_a_range_and_a_transaction()
    {
        PutRequest put = Some.Put("b", "2");
        put.PrevKv = true;
        _harness.Apply(put);
        Counted(puts: 1, ranges: 1, transactions: 1);

        put.IgnoreLease = true; // still one read
        _harness.Apply(put);
        Counted(puts: 1, ranges: 1, transactions: 1);
    }

    [Fact]
    public void An_IgnoreValue_put_of_a_missing_key_counts_only_a_range()
    {
        PutRequest put = Some.Put("none");
        put.IgnoreValue = true;
        _harness.Apply(put);

        Counted(ranges: 1);
    }

    [Fact]
    public void A_delete_counts_once_regardless_of_the_keys_matched()
    {
        _harness.Apply(Some.Put("c", "1"));
        Counted(puts: 1);
        _harness.Apply(Some.Delete("b", "d"));
        Counted(deletes: 1);
        _harness.Apply(Some.Delete("none"));
        Counted(deletes: 1);
    }

    [Fact]
    public void A_transaction_counts_its_compares_and_its_writes()
    {
        var txn = new TxnRequest
        {
            Compare = { Exists("b"), Exists("b") },
            Success =
            {
                Some.Op(Some.Put("x", "1")),
                Some.Op(Some.Put("y", "2")),
                Some.Op(Some.Range("b")),
            },
        };
        _harness.Apply(txn);
        Counted(puts: 2, ranges: 3, transactions: 2);

        txn.Compare[0].Version = 9; // fails, so the second comparison and the operations are skipped
        _harness.Apply(txn);
        Counted(ranges: 1);
    }

    [Fact]
    public void Counts_are_the_same_when_no_client_awaits_the_response()
    {
        var txn = new TxnRequest
        {
            Success =
            {
                Some.Op(Some.Put("x", "1")),
                Some.Op(Some.Range("b")),
            },
        };
        _harness.Apply(txn, isAwaited: false);

        Counted(puts: 1, ranges: 1, transactions: 1);
    }

    [Fact]
    public void Each_deleted_lease_key_counts_as_one_delete()
    {
        _harness.Put("c", "1");
        Counted(puts: 1);
        _harness.Store.DeleteKeys(["b"u8.ToArray(), "c"u8.ToArray()]);

        Counted(deletes: 2, transactions: 1);
    }

    private static Compare Exists(string key) => new()
    {
        Key = key.Bytes(),
        Target = Compare.Types.CompareTarget.Version,
        Result = Compare.Types.CompareResult.Equal,
        Version = 1,
    };

    /// <summary>Asserts how much each counter has grown since the previous call.</summary>
    private void Counted(long puts = 0, long deletes = 0, long ranges = 0, long transactions = 0)
    {
        var now = Read();
        Assert.Equal(
            (puts, deletes, ranges, transactions),
            (now.Puts - _before.Puts, now.Deletes - _before.Deletes, now.Ranges - _before.Ranges,
                now.Transactions - _before.Transactions));
        _before = now;
    }

    private (long Puts, long Deletes, long Ranges, long Transactions) Read() => (
        _harness.Store.Counts.Puts,
        _harness.Store.Counts.Deletes,
        _harness.Store.Counts.Ranges,
        _harness.Store.Counts.Transactions);
}
