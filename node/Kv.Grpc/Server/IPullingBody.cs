using System.IO.Pipelines;
using Kv.Memory;

namespace Kv.Grpc;

/// <summary>A response body whose connection can copy from a source whenever the client can take more. That needs no
/// memory, so it never waits for another client.</summary>
internal interface IPullingBody
{
    /// <summary>Flushes, and then sends the source. The result is completed if the stream has closed, or the wait was
    /// cancelled.</summary>
    /// <param name="isPinning">Whether the source keeps pages of the database from being reused.</param>
    ValueTask<FlushResult> SendAsync(
        IByteSource source, long bytes, bool isPinning, CancellationToken cancellationToken);
}
