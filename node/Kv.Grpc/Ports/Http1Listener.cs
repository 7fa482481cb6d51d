using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Kv.Grpc;

/// <summary>The listener from which Kestrel accepts the HTTP/1.1 connections of a shared port.</summary>
internal sealed class Http1Listener(Http1EndPoint half) : IConnectionListener
{
    public EndPoint EndPoint => half;

    public ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
        half.Port.NextAsync(isHttp2: false, cancellationToken);

    // The port is shared with HTTP/2, so the server that created it unbinds and disposes it.
    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
