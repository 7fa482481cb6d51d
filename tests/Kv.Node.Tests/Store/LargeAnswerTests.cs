using Etcdserverpb;
using Google.Protobuf;
using Kv.Store;
using Kv.Testing;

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
        var buffer = new ResponseBuffer();
        byte[] request = Some.Txn(["=k l"]).ToByteArray();
        Assert.Equal(KvError.AnswerTooLarge, harness.Store.ReadTxn(request, StoreHarness.Header, buffer, out _));
        Assert.Equal(0, buffer.EncodedBytes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_response_refers_to_large_rows_and_outlasts_their_compaction(bool isStored)
    {
        using var harness = new StoreHarness();
        string[] values = [.. "abc".Select(letter => new string(letter, 100_000))];
        for (int number = 0; number < values.Length; number++)
            harness.Put($"k{number}", values[number]);
        if (isStored)
            harness.Settle();
        var delete = new DeleteRangeRequest { Key = "k1".Bytes(), RangeEnd = "l".Bytes(), PrevKv = true };
        var put = new PutRequest { Key = "k0".Bytes(), PrevKv = true };
        var nested = new RequestOp { RequestTxn = Some.Txn([Some.Op(Some.Range("k", "l")), Some.Op(put)]) };
        byte[] txn = Some.Txn([Some.Op(Some.Range("k2")), nested, Some.Op(delete)]).ToByteArray();
        var reply = new ResponseBuffer();
        Assert.Equal(KvError.None, harness.Store.Txn(txn, StoreHarness.Header, reply));

        // Rows that are not in the file yet count once, however often the response has them.
        Assert.InRange(reply.Shrink() - (isStored ? 0 : 300_000), 0, 8192);
        harness.Apply(new CompactionRequest { Revision = harness.Store.CurrentRevision });
        harness.Settle();

        var responses = TxnResponse.Parser.ParseFrom(reply.TakeEncoded()).Responses;
        Mvccpb.KeyValue[] rows =
        [
            .. responses[0].ResponseRange.Kvs, .. responses[1].ResponseTxn.Responses[0].ResponseRange.Kvs,
            responses[1].ResponseTxn.Responses[1].ResponsePut.PrevKv, .. responses[2].ResponseDeleteRange.PrevKvs,
        ];
        Assert.Equal([values[2], .. values, .. values], rows.Select(row => row.Value.ToStringUtf8()));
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
