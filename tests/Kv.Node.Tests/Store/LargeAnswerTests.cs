using System.Buffers;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Store;

namespace Kv.Node.Tests.Store;

/// <summary>Tests responses that exceed the size limit. Other members apply the same entry without building a response,
/// so the limit must not affect the state change.</summary>
public sealed class LargeAnswerTests
{
    private static readonly IMessage[] Writes =
    [
        Some.Txn(["+a", "=k l", "(=k l,+b|+c)", "-k09"]),
        Some.Txn(["+a", "(=k l|+c)"]),
        Some.Txn([Some.Op(new DeleteRangeRequest { Key = "k0".Bytes(), RangeEnd = "k1".Bytes(), PrevKv = true })]),
        new DeleteRangeRequest { Key = "k1".Bytes(), RangeEnd = "k2".Bytes(), PrevKv = true },
    ];

    [Fact]
    public void A_write_is_applied_even_if_its_response_is_too_large()
    {
        using StoreHarness asked = Fill();
        using StoreHarness other = Fill();
        asked.Store.AnswerBytesMax = 900;
        foreach (IMessage write in Writes)
        {
            Assert.Equal(KvError.AnswerTooLarge, asked.Apply(write).Error);
            Assert.Equal(KvError.None, other.Apply(write, isAwaited: false).Error);
            Assert.Equal(Hash(other), Hash(asked));
        }

        Assert.Equal(["a", "b"], asked.Range(Some.Range("a", "z")).Reply!.Kvs.Select(row => row.Key.ToStringUtf8()));

        // The next request gets a normal response.
        var answer = (TxnResponse)asked.Apply(Some.Txn(["+c", "=a z"])).Reply!;
        Assert.Equal(3, answer.Responses[1].ResponseRange.Count);
    }

    [Fact]
    public void A_read_only_transaction_with_an_oversized_response_is_rejected()
    {
        using StoreHarness harness = Fill();
        harness.Store.AnswerBytesMax = 900;
        var buffer = new ArrayBufferWriter<byte>();
        byte[] request = Some.Txn(["=k l"]).ToByteArray();
        Assert.Equal(KvError.AnswerTooLarge, harness.Store.ReadTxn(request, StoreHarness.Header, buffer, out _));
        Assert.Equal(0, buffer.WrittenCount);
    }

    private static StoreHarness Fill()
    {
        var harness = new StoreHarness();
        for (int number = 0; number < 20; number++)
            harness.Put($"k{number:d2}", new string('v', 100));
        return harness;
    }

    private static uint Hash(StoreHarness harness)
    {
        Assert.Equal(KvError.None, harness.Store.HashKv(0, out KeyValueHash hash));
        return hash.Hash;
    }
}
