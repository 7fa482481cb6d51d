using System.Buffers;
using Grpc.Core;
using Kv.Grpc;
using Kv.Store;

namespace Kv.Server.Calls;

/// <summary>Sends a response that the store has built in memory.</summary>
internal static class BuiltResponse
{
    private const int WholeBytesMax = 64 * 1024;

    /// <summary>The buffer may be cleared as soon as this returns. A large response is not copied. It is sent in
    /// pieces, and its connection is charged for it until the call ends.</summary>
    public static ValueTask<Status> SendAsync(ResponseBuffer built, GrpcCall call, MessageWriter reply)
    {
        ReadOnlyMemory<byte> response = built.Written;
        if (response.Length <= WholeBytesMax)
        {
            reply.Write(response.Span);
            return new ValueTask<Status>(Status.DefaultSuccess);
        }

        call.Charge(built.Capacity);
        return SendPiecesAsync(response, reply);
    }

    private static async ValueTask<Status> SendPiecesAsync(ReadOnlyMemory<byte> response, MessageWriter reply)
    {
        reply.DeclareLength(response.Length);
        while (!response.IsEmpty)
        {
            int length = Math.Min(response.Length, WholeBytesMax);
            response.Span[..length].CopyTo(reply.GetSpan(length));
            reply.Advance(length);
            response = response[length..];
            await reply.FlushAsync();
        }

        return Status.DefaultSuccess;
    }
}
