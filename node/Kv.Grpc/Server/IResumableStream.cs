namespace Kv.Grpc;

/// <summary>A stream whose connection can run its call again, which <see cref="WaitingCalls"/> requires.</summary>
internal interface IResumableStream
{
    object Connection { get; }

    /// <summary>Queues the call. It runs after <see cref="WakeConnection"/> at the latest.</summary>
    void Queue();

    /// <summary>Queues a call whose response already exists. It runs even if the client is behind with reading, because
    /// the connection is charged for the response only then.</summary>
    void QueueAnswered();

    void WakeConnection();
}
