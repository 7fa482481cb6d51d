using Grpc.Core;

namespace Kv.Grpc;

/// <summary>Parks calls that wait for the same event, such as a ReadIndex round. Instead of awaiting the event, a raw
/// handler adds its call here and returns <see cref="Waits"/>. After the event the handler runs again and finds the
/// awaited object in <see cref="GrpcCall.WaitedFor"/>. The calls of a connection are rerun as one batch, which is much
/// cheaper than a continuation per call.</summary>
/// <param name="what">The object that the calls wait for.</param>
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
