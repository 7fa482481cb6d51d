using Grpc.Core;

namespace Kv.Ctl.Connections;

internal static class Streams
{
    /// <summary>Sends a message. A failure is left to the next read, which has the call's real status.</summary>
    public static Task SendAsync<T>(this IClientStreamWriter<T> stream, T message) =>
        Task.WhenAny(stream.WriteAsync(message));

    /// <summary>Reads from a stream that the server should never end.</summary>
    public static async Task<T> ReceiveAsync<T>(this IAsyncStreamReader<T> stream) =>
        await stream.MoveNext(CancellationToken.None)
            ? stream.Current
            : throw new RpcException(new Status(StatusCode.Unavailable, "the server closed the stream"));
}
