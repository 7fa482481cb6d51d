using Etcdserverpb;
using Grpc.Core;
using Kv.Node.Tests.Store;
using Kv.Replication;
using Kv.Server;
using Kv.Store;

namespace Kv.Node.Tests.Calls;

/// <summary>A transaction that writes, and reads at a compacted or future revision, must stay out of the log, because
/// etcd 3.5 and 3.6 would apply its writes. Each test begins at revision 4, with a compaction at revision 3.</summary>
public sealed class TxnRevisionTests
{
    private const long Compacted = 2;
    private const long Future = 5;

    [Theory]
    [InlineData(Compacted, KvError.Compacted)]
    [InlineData(-1, KvError.Compacted)]
    [InlineData(Future, KvError.FutureRevision)]
    public async Task A_read_at_an_unreadable_revision_is_refused_before_the_log(long revision, KvError error)
    {
        await using CallServer server = await StartAsync();

        Task call = await SendAndCatchUpAsync(server, Some.Txn([Put(), ReadAt(revision)]));

        await MustFailAsync(error, call);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_the_branch_that_is_taken_counts(bool holds)
    {
        await using CallServer server = await StartAsync();
        TxnRequest[] txns =
        [
            new() { Compare = { Comparison(holds) }, Success = { Put(), ReadAt(Compacted) }, Failure = { Put() } },
            new() { Compare = { Comparison(holds) }, Success = { Put() }, Failure = { Put(), ReadAt(Compacted) } },
        ];

        await MustFailAsync(KvError.Compacted, await SendAndCatchUpAsync(server, txns[holds ? 0 : 1]));
        await MustApplyAsync(server, await SendAndCatchUpAsync(server, txns[holds ? 1 : 0]));
    }

    [Theory]
    [InlineData(true, KvError.FutureRevision)]
    [InlineData(false, KvError.Compacted)]
    public async Task The_first_unreadable_revision_of_the_nested_branches_decides(bool holds, KvError error)
    {
        await using CallServer server = await StartAsync();
        var writes = new TxnRequest { Compare = { Comparison(!holds) }, Success = { Put() }, Failure = { Put() } };
        var reads = new TxnRequest { Compare = { Comparison(holds) }, Success = { ReadAt(Future) } };

        Task call = await SendAndCatchUpAsync(server, Some.Txn([Some.Op(writes), Some.Op(reads), ReadAt(Compacted)]));

        await MustFailAsync(error, call);
    }

    [Fact]
    public async Task The_deepest_nesting_can_be_checked()
    {
        await using CallServer server = await StartAsync();
        RequestOp nested = Put();
        for (int depth = 0; depth < 126; depth++)
            nested = Some.Op(Some.Txn([nested]));

        Task call = await SendAndCatchUpAsync(server, Some.Txn([nested, ReadAt(Compacted)]));

        await MustFailAsync(KvError.Compacted, call);
    }

    [Theory]
    [InlineData(KvError.LeaseNotFound)]
    [InlineData(KvError.KeyNotFound)]
    public async Task A_put_that_fails_before_the_read_decides_the_error(KvError error)
    {
        await using CallServer server = await StartAsync();
        PutRequest put = Some.Put("b", lease: error == KvError.LeaseNotFound ? 7 : 0);
        put.IgnoreValue = error == KvError.KeyNotFound;

        Task putFirst = await SendAndCatchUpAsync(server, Some.Txn([Some.Op(put), ReadAt(Compacted)]));
        await server.ApplyNextAsync();
        await MustFailAsync(error, putFirst);

        Task readFirst = await SendAndCatchUpAsync(server, Some.Txn([ReadAt(Compacted), Some.Op(put)]));
        await MustFailAsync(KvError.Compacted, readFirst);
    }

    [Fact]
    public async Task A_lagging_member_accepts_a_revision_that_the_leader_has()
    {
        await using CallServer server = await StartAsync();

        Task call = await SendAndCatchUpAsync(
            server, Some.Txn([Put(), ReadAt(Future)]), missed: new() { Put = Some.Put("a") });

        await MustApplyAsync(server, call);
    }

    [Fact]
    public async Task A_lagging_member_refuses_a_revision_that_the_leader_has_compacted()
    {
        await using CallServer server = await StartAsync();

        Task call = await SendAndCatchUpAsync(
            server, Some.Txn([Put(), ReadAt(3)]), missed: new() { Compaction = new() { Revision = 4 } });

        await MustFailAsync(KvError.Compacted, call);
    }

    [Fact]
    public async Task A_transaction_without_a_revision_at_its_top_level_needs_no_read_index()
    {
        await using CallServer server = await StartAsync();
        TxnRequest txn = Some.Txn([Put(), ReadAt(0), Some.Op(Some.Txn([ReadAt(3)]))]);

        await MustApplyAsync(server, server.KeyValues.TxnAsync(txn, cancellationToken: Cancelled).ResponseAsync);
    }

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private static async Task<CallServer> StartAsync()
    {
        CallServer server = await CallServer.StartAsync();
        for (int count = 0; count < 3; count++)
            server.Must(new() { Put = Some.Put("a") });
        server.Must(new() { Compaction = new() { Revision = 3 } });
        return server;
    }

    private static RequestOp Put() => Some.Op(Some.Put("b"));

    private static RequestOp ReadAt(long revision) =>
        Some.Op(new RangeRequest { Key = "a".Bytes(), Revision = revision });

    private static Compare Comparison(bool holds) => new() { Key = "a".Bytes(), Version = holds ? 3 : 1 };

    /// <param name="missed">An entry that the member applies only while it catches up.</param>
    /// <returns>The call, which may still be running.</returns>
    private static async Task<Task> SendAndCatchUpAsync(
        CallServer server, TxnRequest txn, InternalRaftRequest? missed = null)
    {
        Task call = server.KeyValues.TxnAsync(txn, cancellationToken: Cancelled).ResponseAsync;
        ReadBatch round = await server.NextRoundAsync();
        if (missed is not null)
            server.Must(missed);
        round.Finish(ReadOutcome.Confirmed);
        return call;
    }

    // The server applies a proposal only when the test says so. A call that ends without that was never proposed.
    private static async Task MustFailAsync(KvError error, Task call)
    {
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(() => call.WaitAsync(Eventually.Deadline));
        Assert.Equal(GrpcErrors.ToStatus(error), thrown.Status);
    }

    private static async Task MustApplyAsync(CallServer server, Task call)
    {
        Assert.NotNull((await server.ApplyNextAsync()).Txn);
        await call.WaitAsync(Eventually.Deadline);
    }
}
