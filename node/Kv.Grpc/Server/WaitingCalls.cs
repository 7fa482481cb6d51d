using Grpc.Core;

namespace Kv.Grpc;

/// <summary>Parks calls that wait for the same event, such as a ReadIndex round, and runs their handlers again after
/// it.</summary>
/// <param name="what">The object that the calls wait for.</param>
/// <remarks>Parking replaces <c>await</c> in raw unary handlers, so such a handler can run twice for one call. In the
/// first run, it validates the request and starts the work. It then parks the call, with <see cref="TryAdd"/> for a
/// shared event or with <see cref="GrpcCall.TryPark"/> for its own, such as a proposal. Both store the awaited object
/// in <see cref="GrpcCall.WaitedFor"/>. The handler returns <see cref="Waits"/>, which is never sent to the client, and
/// must not touch the call again: another thread may already be running it. When the event happens, the call is queued
/// on its connection, which invokes the same handler with the same request. The handler must therefore test
/// <see cref="GrpcCall.WaitedFor"/> before it does anything with a side effect, and answer from that object. Parking
/// has no timeout of its own: the event must always happen, and carries the error if the work failed or timed out. If
/// parking is refused, as for a request that arrived in pieces or a transport that cannot resume calls, the handler
/// awaits the event and runs only once. The reason for parking is speed: it needs no continuation per call, and a
/// connection reruns its calls as one batch.</remarks>
public sealed class WaitingCalls(object what)
{
    /// <summary>The status that a handler returns after parking its call. The handler must not touch the call
    /// afterwards.</summary>
    public static readonly Status Waits = new((StatusCode)(-1), "");

    private readonly Lock _lock = new();
    private List<IResumableStream>? _streams = [];

    /// <summary>Parks a call. Returns false if the call cannot be parked or the event has already happened; the handler
    /// must then await the event itself.</summary>
    public bool TryAdd(GrpcCall call)
    {
        ArgumentNullException.ThrowIfNull(call);
        if (call.IsAwaited || call.Transport.Features is not IResumableStream stream)
            return false;
        lock (_lock)
        {
            if (_streams is null)
                return false;
            call.WaitedFor = what;
            _streams.Add(stream);
            return true;
        }
    }

    /// <summary>Reruns the parked calls. No calls can be added afterwards.</summary>
    public void Resume()
    {
        List<IResumableStream>? streams;
        lock (_lock)
            (streams, _streams) = (_streams, null);
        if (streams is null)
            return;

        // Queue all calls before waking any connection, so that each connection handles its calls in one batch.
        foreach (IResumableStream stream in streams)
            stream.Queue();
        object? last = null;
        foreach (IResumableStream stream in streams)
        {
            if (!ReferenceEquals(stream.Connection, last))
                stream.WakeConnection();
            last = stream.Connection;
        }
    }
}
