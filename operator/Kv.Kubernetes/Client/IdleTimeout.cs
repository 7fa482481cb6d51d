using System.IO.Pipelines;

namespace Kv.Kubernetes.Client;

/// <summary>Times out a read that receives no data, because a silently dropped connection looks the same as an idle
/// server.</summary>
internal sealed class IdleTimeout(TimeSpan max, TimeProvider time)
{
    /// <exception cref="IOException">No data arrived within the timeout.</exception>
    public async ValueTask<ReadResult> WatchAsync(PipeReader pipe, CancellationToken cancellationToken)
    {
        using var limit = new CancellationTokenSource(max, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, limit.Token);
        try
        {
            return await pipe.ReadAsync(either.Token);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested
            && !cancellationToken.IsCancellationRequested)
        {
            throw new IOException($"The API server sent nothing for {max.TotalSeconds} s.");
        }
    }
}
