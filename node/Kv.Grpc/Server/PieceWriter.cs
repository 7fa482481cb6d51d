using System.IO.Pipelines;
using Kv.Memory;
using Microsoft.AspNetCore.Connections;

namespace Kv.Grpc;

/// <summary>Copies a source into a pipe one piece at a time, for HTTP/1.1 and in-process calls. While memory is short,
/// the pieces are small enough to need no reservation, so the copy never waits for another client.</summary>
internal static class PieceWriter
{
    private const int PieceBytes = 64 * 1024;

    /// <param name="timeout">How long the reader may take for one piece.</param>
    /// <exception cref="OperationCanceledException">The reader has stopped, or took too long.</exception>
    public static async ValueTask WriteAsync(
        IByteSource source, long bytes, PipeWriter pipe, MemoryAccount memory, TimeSpan timeout,
        CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        while (bytes > 0)
        {
            int reserved = bytes > MemoryBudget.SmallBytes && memory.MayBuffer ? PieceBytes : 0;
            int piece = (int)Math.Min(bytes, Math.Max(reserved, MemoryBudget.SmallBytes));
            memory.Responses.Add(reserved);
            try
            {
                source.WriteTo(pipe, piece);
                limit.CancelAfter(timeout);
                if ((await pipe.FlushAsync(limit.Token)).IsCompleted)
                    throw new ConnectionAbortedException("The client disconnected.");
            }
            finally
            {
                memory.Responses.Add(-reserved);
            }

            bytes -= piece;
        }
    }
}
