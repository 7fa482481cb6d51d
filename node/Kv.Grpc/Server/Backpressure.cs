namespace Kv.Grpc;

/// <summary>While the server is busy, stops reading from a connection with many calls in flight until some of them
/// finish. The requests wait in the socket, where they cost no heap memory or GC time. A client that sends too much is
/// thus slowed down instead of rejected. Connections with few calls are never paused.</summary>
/// <param name="Applies">Selects the methods whose calls count. They must be able to finish without further input from
/// the client. Called once per method.</param>
/// <param name="IsNeeded">Whether the server is busy. Called after each read from a connection with many counted calls.
/// </param>
public sealed record Backpressure(Func<GrpcMethod, bool> Applies, Func<bool> IsNeeded)
{
    /// <summary>The number of calls that a connection may always have in flight. The actual number can be twice this,
    /// because one read starts up to about as many again.</summary>
    public const int CallsFree = 50;
}
