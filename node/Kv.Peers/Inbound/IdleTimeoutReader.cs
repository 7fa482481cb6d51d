using System.IO.Pipelines;
using Kv.Grpc;

namespace Kv.Peers.Inbound;

/// <summary>Reads a request body with an idle timeout.</summary>
internal sealed class IdleTimeoutReader(PlainHttpCall call, TimeSpan patience) : IDisposable
{
    private readonly CancellationTokenSource _patience =
        CancellationTokenSource.CreateLinkedTokenSource(call.Cancelled);

    /// <exception cref="OperationCanceledException">The read timed out or the sender disconnected.</exception>
    public async ValueTask<ReadResult> ReadAsync()
    {
        if (call.RequestBody.TryRead(out ReadResult there))
            return there;
        _patience.CancelAfter(patience);
        ReadResult read = await call.RequestBody.ReadAsync(_patience.Token);
        _patience.CancelAfter(Timeout.InfiniteTimeSpan);
        return read;
    }

    public void Advance(SequencePosition consumed) => call.RequestBody.AdvanceTo(consumed);

    public void Advance(SequencePosition consumed, SequencePosition examined) =>
        call.RequestBody.AdvanceTo(consumed, examined);

    public void Dispose() => _patience.Dispose();
}
