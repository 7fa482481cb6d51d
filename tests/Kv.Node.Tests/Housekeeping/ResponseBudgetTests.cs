using Etcdserverpb;
using Google.Protobuf;
using Kv.Grpc;
using Kv.Node.Tests.Apply;
using Kv.Node.Tests.Store;
using Kv.Server.Housekeeping;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Housekeeping;

public sealed class ResponseBudgetTests : IDisposable
{
    private const int Megabyte = 1_000_000;
    private const int BudgetBytes = 100 * Megabyte;
    private const int ValueBytes = 100_000;

    private readonly ManualTime _time = new();
    private readonly CallBudget _calls = new(new CallLimits(10, 1000, 1000), refusal: default);
    private readonly ApplyHarness _world = new();
    private readonly ModelHeap _heap;
    private readonly ResponseBudget _budget;

    public ResponseBudgetTests()
    {
        _heap = new ModelHeap(_time);
        _budget = new ResponseBudget(_heap, _calls, BudgetBytes, _time);
        Assert.Equal(KvError.None, _world.Put("a", new string('v', ValueBytes)));
    }

    private MvccStore Store => _world.Store.Kv;

    public void Dispose() => _world.Dispose();

    [Fact]
    public void A_large_response_must_fit_beside_live_data_and_a_small_one_need_not()
    {
        _heap.GarbageBytes = 900 * Megabyte;
        Assert.True(_budget.TryReserve(50 * Megabyte));
        _budget.Release(50 * Megabyte);

        _heap.LiveBytes = 850 * Megabyte;
        Assert.False(_budget.TryReserve(50 * Megabyte));
        Assert.True(_budget.TryReserve(2 * Megabyte));
        Assert.Equal((1, 1), (_heap.Collections, _calls.Refused(CallLimit.Bytes)));
    }

    [Fact]
    public void A_read_without_room_is_rejected_and_succeeds_once_there_is_room()
    {
        byte[] request = Some.Txn(Enumerable.Repeat(Some.Op(Some.Range("a")), 5)).ToByteArray();
        var buffer = new ResponseBuffer(_budget);
        Assert.True(_budget.TryReserve(BudgetBytes - (3 * ValueBytes)));
        Assert.Equal(KvError.Overloaded, Store.ReadTxn(request, default, buffer, out _));
        buffer.Clear();

        _budget.Release(BudgetBytes - (3 * ValueBytes));
        Assert.Equal(KvError.None, Store.ReadTxn(request, default, buffer, out _));
        ReadOnlyMemory<byte> response = buffer.Written;
        buffer.Clear();
        Assert.Equal(KvError.None, Store.ReadTxn(Some.Txn(["=a"]).ToByteArray(), default, buffer, out _));
        buffer.Clear();

        Assert.Equal(
            Enumerable.Repeat(ValueBytes, 5),
            TxnResponse.Parser.ParseFrom(response.Span).Responses.Select(op => op.ResponseRange.Kvs[0].Value.Length));
        Assert.True(_budget.TryReserve(BudgetBytes));
    }

    // "Too many requests" would tell the client that nothing was written.
    [Theory]
    [InlineData("put")]
    [InlineData("delete")]
    [InlineData("txn")]
    public void A_write_without_room_for_its_response_is_still_applied(string kind)
    {
        var buffer = new ResponseBuffer(_budget);
        var put = new PutRequest(Some.Put("a")) { PrevKv = true };
        long before = Store.CurrentRevision;
        Assert.True(_budget.TryReserve(BudgetBytes));

        KvError error = kind switch
        {
            "put" => Store.Put(put.ToByteArray(), default, buffer),
            "txn" => Store.Txn(Some.Txn([Some.Op(put)]).ToByteArray(), default, buffer),
            _ => Store.DeleteRange(
                new DeleteRangeRequest(Some.Delete("a")) { PrevKv = true }.ToByteArray(), default, buffer),
        };

        Assert.Equal((KvError.AnswerTooLarge, before + 1), (error, Store.CurrentRevision));
    }
}
