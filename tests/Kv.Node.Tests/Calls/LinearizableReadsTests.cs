using Etcdserverpb;
using Google.Protobuf;
using Kv.Replication;
using Kv.Server.Consensus;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests how readers share ReadIndex rounds.</summary>
public sealed class LinearizableReadsTests
{
    [Fact]
    public async Task Reads_arriving_during_a_round_share_the_next_which_starts_afterwards()
    {
        await using CallServer server = await CallServer.StartAsync();
        ReadRound first = server.Reads.Join();
        ReadBatch asked = await server.NextRoundAsync();
        Assert.Same(first.Batch, asked);

        ReadRound next = server.Reads.Join();
        Assert.NotSame(first, next);
        var write = new PutRequest { Key = ByteString.CopyFromUtf8("k") };
        Task<PutResponse> put = server.KeyValues.PutAsync(write).ResponseAsync;
        await server.ApplyNextAsync(); // proves that no round was queued before the put
        await put.WaitAsync(Eventually.Deadline);
        Assert.Same(next, server.Reads.Join());

        asked.Finish(ReadOutcome.Confirmed);
        Assert.Same(next.Batch, await server.NextRoundAsync());
    }
}
