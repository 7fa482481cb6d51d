using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Kv.Grpc;

/// <summary>Creates Kestrel's listeners for ports that it shares with HTTP/2.</summary>
internal sealed class Http1ListenerFactory : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    public bool CanBind(EndPoint endpoint) => endpoint is Http1EndPoint;

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        ValueTask.FromResult<IConnectionListener>(new Http1Listener((Http1EndPoint)endpoint));
}
