namespace Kv.Grpc;

/// <summary>A stream whose connection can run its call again, which <see cref="WaitingCalls"/> requires.</summary>
internal interface IResumableStream
{
    object Connection { get; }

    /// <summary>Whether the client has reset the stream, or the connection has closed. Thread-safe.</summary>
    bool IsGone { get; }

    /// <summary>From now on, a reset of the stream cancels the next read of the request, instead of failing it.
    /// </summary>
    void CancelReadOnReset();

    /// <summary>Says that nothing will use a streaming call after its handler has ended. The connection may then reuse
    /// the stream and the call, even if the client has reset the stream.</summary>
    void AllowReuse(GrpcCall call);

    /// <summary>Queues the call. It runs after <see cref="WakeConnection"/> at the latest.</summary>
    void Queue();

    void WakeConnection();

    /// <summary>Runs the call on this thread if that also sends its response. Otherwise queues and wakes it.</summary>
    void Resume();
}
