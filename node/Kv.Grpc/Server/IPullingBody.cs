using System.IO.Pipelines;
using Kv.Memory;

namespace Kv.Grpc;

/// <summary>A response body whose connection copies straight from a source whenever the client can receive more. That
/// needs no buffer, so the response never waits for memory that another client holds.</summary>
internal interface IPullingBody
{
    /// <summary>Flushes, and then sends the source. The result has <c>IsCompleted</c> set if the stream has closed, or
    /// the wait was cancelled.</summary>
    /// <param name="isPinning">Whether the source keeps pages of the database from being reused.</param>
    ValueTask<FlushResult> SendAsync(
        IByteSource source, long bytes, bool isPinning, CancellationToken cancellationToken);
}
