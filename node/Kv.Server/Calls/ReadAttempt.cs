using Grpc.Core;
using Kv.Grpc;
using Kv.Store;

namespace Kv.Server.Calls;

/// <summary>The outcome of one run of a read.</summary>
/// <param name="Unsent">The response, unless it has been copied to the call.</param>
/// <param name="LackingBytes">If not 0, the call must reserve this many bytes and run the read again.</param>
internal readonly record struct ReadAttempt(KvError Error, IStoreResponse? Unsent = null, long LackingBytes = 0)
{
    // Before a read has reserved memory, its row references take less than this. A larger response must therefore hold
    // rows that are not in the database file yet.
    private const long PendingBytesMin = 256 * 1024;

    /// <summary>The read was skipped, because its client has cancelled the call.</summary>
    public static ReadAttempt Abandoned => new(KvError.None) { IsAbandoned = true };

    /// <summary>Whether the response lacked memory for large rows that are not in the database file yet.</summary>
    public bool HadPendingRows { get; private init; }

    private bool IsAbandoned { get; init; }

    /// <summary>Takes ownership of the response, also if it throws.</summary>
    public static ReadAttempt Of(IStoreResponse response, KvError error, GrpcCall call, MessageWriter reply)
    {
        long bytes;
        try
        {
            if (error == KvError.None && StoreResponses.TryCopy(response, reply))
                return default;
            bytes = error == KvError.None ? response.Shrink() : 0;
            if (error == KvError.None && call.Memory.TryResize(bytes))
                return new ReadAttempt(error, response);
        }
        catch
        {
            response.Dispose();
            throw;
        }

        response.Dispose();
        return new ReadAttempt(error, LackingBytes: bytes) { HadPendingRows = bytes > PendingBytesMin };
    }

    public ValueTask<Status> SendAsync(GrpcCall call) => Unsent is not null
        ? StoreResponses.SendAsync(Unsent, call)
        : new(IsAbandoned ? Status.DefaultCancelled : GrpcErrors.ToStatus(Error));
}
