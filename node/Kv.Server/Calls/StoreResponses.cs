using Grpc.Core;
using Kv.Grpc;
using Kv.Memory;
using Kv.Store;

namespace Kv.Server.Calls;

/// <summary>Sends the store's responses. A small one is copied at once. The others are sent straight from the store as
/// the client reads them, and the call reserves only the memory of their references.</summary>
internal static class StoreResponses
{
    /// <summary>A response also holds those of its rows that are not in the database file yet. Their size is known only
    /// afterwards, and a write cannot run again. So while its connection has no room, such a call first waits for this
    /// much. The rows can then overdraw the budget only by the writes that are in progress.</summary>
    public const int TurnBytes = 64 * 1024;

    /// <summary>Returns false if the response must not be copied. It is disposed otherwise.</summary>
    public static bool TryCopy(IStoreResponse response, MessageWriter reply)
    {
        if (!reply.MayCopy(response.EncodedBytes))
            return false;
        response.WriteTo(reply, response.EncodedBytes);
        response.Dispose();
        return true;
    }

    /// <summary>Sends and disposes a response whose memory the call has reserved.</summary>
    public static async ValueTask<Status> SendAsync(IStoreResponse response, GrpcCall call)
    {
        using (response)
        {
            call.BeginMessage(response.EncodedBytes);
            bool isSent = await call.TryWriteAsync(response, response.EncodedBytes, isPinning: true);
            return isSent ? Status.DefaultSuccess : Status.DefaultCancelled;
        }
    }
}
