using Grpc.Core;
using Kv.Grpc;
using Kv.Memory;
using Kv.Store;

namespace Kv.Server.Calls;

/// <summary>Sends the store's responses. A small one is copied at once. The others are sent straight from the store as
/// the client reads them, and the call reserves only the memory of their references.</summary>
internal static class StoreResponses
{
    /// <summary>The memory that a write reserves if its response will contain rows. A response keeps rows in memory
    /// that are not in the database file yet. Their size is known only after the write is applied, and a write cannot
    /// run again. Reserving this amount first makes the call wait while its connection has no room, so only the writes
    /// that are already in progress can overdraw the budget.</summary>
    public const int TurnBytes = 64 * 1024;

    /// <summary>Copies the response to the reply and disposes it. If it must not be copied, returns false and leaves it
    /// to the caller. So does an exception.</summary>
    public static bool TryCopy(IStoreResponse response, MessageWriter reply)
    {
        if (!reply.MayCopy(response.EncodedBytes))
            return false;
        response.WriteTo(reply, response.EncodedBytes);
        response.Dispose();
        return true;
    }

    /// <summary>Sends and disposes a response.</summary>
    /// <param name="isReserved">If false, its memory is charged now, even if that overdraws the budget.</param>
    public static async ValueTask<Status> SendAsync(IStoreResponse response, GrpcCall call, bool isReserved = true)
    {
        using (response)
        {
            if (!isReserved)
                call.Memory.Settle(response.Shrink());
            call.BeginMessage(response.EncodedBytes);
            bool isSent = await call.TryWriteAsync(response, response.EncodedBytes, isPinning: true);
            return isSent ? Status.DefaultSuccess : Status.DefaultCancelled;
        }
    }
}
