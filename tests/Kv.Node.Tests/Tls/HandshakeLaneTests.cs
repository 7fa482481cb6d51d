using System.IO.Pipelines;
using Kv.Grpc;

namespace Kv.Node.Tests.Tls;

public sealed class HandshakeLaneTests
{
    [Fact]
    public async Task Handshakes_wait_for_their_lane_and_connected_clients_do_not()
    {
        var lane = new BulkLane(width: 1);
        using var mayFinish = new SemaphoreSlim(0);
        using var timeout = new CancellationTokenSource();
        lane.OnCompleted(() => mayFinish.Wait(Eventually.Deadline));

        Task<int> expired = ReadAsync(lane, timeout.Token);
        Task<int> handshake = ReadAsync(lane, CancellationToken.None);
        Assert.Equal(1, await ReadAsync(lane: null, CancellationToken.None));
        Assert.False(handshake.IsCompleted);
        await timeout.CancelAsync();
        mayFinish.Release();

        Assert.Equal(1, await handshake);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => expired);
    }

    private static async Task<int> ReadAsync(BulkLane? lane, CancellationToken cancellationToken)
    {
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync(new byte[1], cancellationToken);
        await using var stream = new PipeStream(new DuplexPipe(pipe.Reader, pipe.Writer)) { Lane = lane };
        return await stream.ReadAsync(new byte[1], cancellationToken);
    }
}
