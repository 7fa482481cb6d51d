using Kv.Memory;

namespace Kv.Grpc.Http2;

/// <summary>A part of a response that the connection copies from its source only when the client can receive it. The
/// task completes when this part and all earlier bytes have been passed to the socket. Thread-safe.</summary>
/// <param name="source">Null if the handler only waits for the earlier bytes.</param>
/// <param name="isPinning">Whether the source keeps pages of the database from being reused.</param>
internal sealed class PulledBytes(IByteSource? source, long bytes, bool isPinning)
    : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
{
    private readonly Lock _lock = new();
    private long _left = bytes;

    public bool IsPinning => isPinning;

    /// <summary>Returns 0 if nothing is left.</summary>
    public int CopyTo(Span<byte> frame)
    {
        lock (_lock)
        {
            if (Task.IsCompleted)
                return 0;
            int count = source?.CopyTo(frame[..(int)Math.Min(frame.Length, _left)]) ?? 0;
            _left -= count;
            Invariant.Require(count > 0 || _left == 0);
            if (_left == 0)
                SetResult();
            return count;
        }
    }

    /// <summary>When this returns, the source is no longer used.</summary>
    public void Stop()
    {
        lock (_lock)
            TrySetCanceled();
    }
}
