namespace Kv.Grpc.Http2;

/// <summary>Aborts the streams of a closed connection, a batch at a time. Cancelling thousands of calls at once would
/// fill the thread pool's queue for seconds.</summary>
internal sealed class StreamCloser(Queue<Http2Stream> streams, Action onClosed) : IThreadPoolWorkItem
{
    private const int BatchSize = 128;

    /// <summary>Whether there is more than one batch.</summary>
    public bool IsPaced { get; } = streams.Count > BatchSize;

    public void Execute()
    {
        for (int closed = 0; closed < BatchSize && streams.TryDequeue(out Http2Stream? stream); closed++)
            stream.Close(isGivenUp: true);
        if (streams.Count > 0)
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        else
            onClosed();
    }
}
