using System.IO.Pipelines;
using Kv.Grpc;
using Kv.Grpc.Http2;
using Microsoft.AspNetCore.Connections;

namespace Kv.Node.Tests.Grpc;

/// <summary>Closing a TLS stream while it decrypts corrupts OpenSSL's memory.</summary>
public sealed class LastReadTests
{
    [Fact]
    public async Task A_connection_is_disposed_only_after_its_last_read_has_ended()
    {
        await using var input = new SlowRead();
        var transport = new DuplexPipe(PipeReader.Create(input), new Pipe().Writer);
        var options = new GrpcServerOptions();
        var connection = new Http2Connection(
            new DefaultConnectionContext("1", transport, transport),
            new CallApplication(options, new MethodTable([])),
            options);
        connection.Start();

        connection.HangUp();
        await Task.WhenAny(input.Cancelled.Task, connection.Ended).WaitAsync(Eventually.Deadline);
        Assert.True(input.CanRead);

        input.Result.SetResult(1);
        await connection.Ended.WaitAsync(Eventually.Deadline);
        Assert.False(input.WasDisposedDuringRead);
        Assert.False(input.CanRead);
    }

    /// <summary>A stream whose read has come too far to be cancelled.</summary>
    private sealed class SlowRead : MemoryStream
    {
        public TaskCompletionSource Cancelled { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<int> Result { get; } = new();

        public bool WasDisposedDuringRead { get; private set; }

        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            await using CancellationTokenRegistration noting = cancellationToken.Register(Cancelled.SetResult);
            int count = await Result.Task;
            WasDisposedDuringRead = !CanRead;
            return count;
        }
    }
}
