using Etcdserverpb;
using Grpc.Core;
using Kv.Node.Tests.Store;
using Kv.Server;
using Kv.Store;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests physical compaction, which responds only after the old revisions are removed from the page file.
/// </summary>
public sealed class CompactionCallTests
{
    private static readonly CompactionRequest Physical = new() { Revision = 3, Physical = true };

    // An upper bound on the interval at which the server polls a running compaction.
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(100);

    [Fact]
    public async Task A_physical_compaction_returns_after_old_revisions_are_deleted()
    {
        await using CallServer server = await WrittenAsync();
        Task<CompactionResponse> asked = server.KeyValues.CompactAsync(Physical).ResponseAsync;
        await server.ApplyNextAsync();

        await FinishAsync(server, asked);

        Assert.Equal(3, (await asked.WaitAsync(Eventually.Deadline)).Header.Revision);
    }

    /// <summary>Otherwise a caller that defragments next would find little space to free.</summary>
    [Fact]
    public async Task A_duplicate_physical_compaction_fails_only_after_the_first_finishes()
    {
        await using CallServer server = await WrittenAsync();
        Task<CompactionResponse> first =
            server.KeyValues.CompactAsync(new CompactionRequest { Revision = 3 }).ResponseAsync;
        await server.ApplyNextAsync();
        await first.WaitAsync(Eventually.Deadline);
        Task<CompactionResponse> second = server.KeyValues.CompactAsync(Physical).ResponseAsync;
        await server.ApplyNextAsync();

        await FinishAsync(server, second);

        RpcException refused =
            await Assert.ThrowsAsync<RpcException>(() => second.WaitAsync(Eventually.Deadline));
        Assert.Equal(GrpcErrors.ToStatus(KvError.Compacted), refused.Status);
    }

    [Fact]
    public async Task A_non_physical_compaction_does_not_wait_for_deletion()
    {
        await using CallServer server = await WrittenAsync();
        var request = new CompactionRequest { Revision = 3 };
        for (int time = 1; time <= 2; time++)
        {
            Task<CompactionResponse> asked = server.KeyValues.CompactAsync(request).ResponseAsync;
            await server.ApplyNextAsync();
            await Task.WhenAny(asked).WaitAsync(Eventually.Deadline);

            Assert.Equal(time == 1, asked.IsCompletedSuccessfully);
            Assert.False(server.World.Store.Kv.IsCompactionIdle);
        }
    }

    private static async Task<CallServer> WrittenAsync()
    {
        CallServer server = await CallServer.StartAsync();
        server.Must(new() { Put = Some.Put("a", "1") });
        server.Must(new() { Put = Some.Put("a", "2") });
        return server;
    }

    /// <summary>Checks that the call is still waiting, then runs the compaction to completion.</summary>
    private static async Task FinishAsync(CallServer server, Task waiting)
    {
        await server.Time.WaitForTimerAsync(TimeSpan.Zero, Look);
        Assert.False(waiting.IsCompleted);
        for (int turn = 0; turn < 1000 && !server.World.Store.Kv.IsCompactionIdle; turn++)
            server.World.Compaction.RunOne();
        server.Time.Advance(Look);
    }
}
