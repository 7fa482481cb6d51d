using Google.Protobuf;
using Kv.Store;

namespace Kv.Node.Tests.Store;

/// <summary>Allocation limits per request. They matter at 100,000 requests per second, and no other test catches a
/// regression as early.</summary>
public sealed class StoreCostTests
{
    private const int Count = 10_000;

    [Fact]
    public void A_get_allocates_nothing()
    {
        using var harness = new StoreHarness();
        for (int number = 0; number < 1000; number++)
            harness.Put($"key{number}", "value");
        harness.Restart();
        harness.Put("pending", "value");

        Assert.Equal(0, PerGet(harness, Some.Range("key500").ToByteArray()));
        Assert.Equal(0, PerGet(harness, Some.Range("pending").ToByteArray()));
        Assert.Equal(0, PerGet(harness, Some.Range("key5", "key50").ToByteArray()));
    }

    /// <summary>A put may allocate the row, 24 bytes for its location, and 16 bytes for the previous revision. The 16
    /// bytes count several times, because the revision list is reallocated as it grows by 50 %.</summary>
    [Fact]
    public void A_put_allocates_what_it_stores()
    {
        using var harness = new StoreHarness();
        byte[] request = Some.Put("key", new string('x', 100)).ToByteArray();
        var reply = new ResponseBuffer();
        long stored = PerPut(harness, request, reply);
        Assert.InRange(stored, 100, 128 + 24 + (20 * 5));
    }

    [Fact]
    public void A_transaction_allocates_what_it_stores()
    {
        using var harness = new StoreHarness();
        var txn = Some.Txn(["+key", "=key"]);
        txn.Compare.Add(new Etcdserverpb.Compare
        {
            Key = "key".Bytes(),
            Target = Etcdserverpb.Compare.Types.CompareTarget.Create,
        });
        txn.Failure.Add(Some.Op(Some.Put("key", new string('x', 100))));
        byte[] request = txn.ToByteArray();
        var reply = new ResponseBuffer();
        long before = 0;
        for (int number = 0; number < 2 * Count; number++)
        {
            if (number == Count)
                before = GC.GetAllocatedBytesForCurrentThread();
            harness.Store.Txn(request, StoreHarness.Header, reply);
            reply.Dispose();
        }

        Assert.InRange((GC.GetAllocatedBytesForCurrentThread() - before) / Count, 100, 128 + 24 + (20 * 5));
    }

    private static long PerGet(StoreHarness harness, byte[] request)
    {
        byte[] copy = new byte[64 << 10];
        long before = 0;
        for (int number = 0; number < 2 * Count; number++)
        {
            if (number == Count)
                before = GC.GetAllocatedBytesForCurrentThread();
            using RangeReply reply = harness.Store.Range(request, StoreHarness.Header);
            reply.CopyTo(copy);
        }

        return (GC.GetAllocatedBytesForCurrentThread() - before) / Count;
    }

    private static long PerPut(StoreHarness harness, byte[] request, ResponseBuffer reply)
    {
        long before = 0;
        for (int number = 0; number < 2 * Count; number++)
        {
            if (number == Count)
                before = GC.GetAllocatedBytesForCurrentThread();
            harness.Store.Put(request, StoreHarness.Header, reply);
            reply.Dispose();
        }

        return (GC.GetAllocatedBytesForCurrentThread() - before) / Count;
    }
}
