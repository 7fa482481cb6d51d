using System.IO.Pipelines;
using Kv.Grpc;
using Kv.Primitives;

namespace Kv.Peers.Inbound;

/// <summary>Reads a request body with an idle timeout.</summary>
internal sealed class IdleTimeoutReader(PlainHttpCall call, TimeSpan timeout, TimeProvider time) : IDisposable
{
    private readonly LinkedTimeout _timeout = new(time, call.CancellationToken);

    /// <exception cref="OperationCanceledException">The read timed out or the sender disconnected.</exception>
    public async ValueTask<ReadResult> ReadAsync()
    {
        if (call.RequestBody.TryRead(out ReadResult there))
            return there;
        _timeout.CancelAfter(timeout);
        ReadResult read = await call.RequestBody.ReadAsync(_timeout.Token);
        _timeout.CancelAfter(Timeout.InfiniteTimeSpan);
        return read;
    }

    public void Advance(SequencePosition consumed) => call.RequestBody.AdvanceTo(consumed);

    public void Advance(SequencePosition consumed, SequencePosition examined) =>
        call.RequestBody.AdvanceTo(consumed, examined);

    public void Dispose() => _timeout.Dispose();
}
