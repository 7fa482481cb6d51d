using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Grpc;

/// <summary>A connection that forwards everything to another one, and disposes it.</summary>
internal abstract class WrappedConnection : ConnectionContext
{
    private readonly ConnectionContext _inner;

    protected WrappedConnection(ConnectionContext inner, IDuplexPipe transport)
    {
        _inner = inner;
        Transport = transport;
        ConnectionClosed = inner.ConnectionClosed;
        LocalEndPoint = inner.LocalEndPoint;
        RemoteEndPoint = inner.RemoteEndPoint;
    }

    public sealed override IDuplexPipe Transport { get; set; }

    public override string ConnectionId
    {
        get => _inner.ConnectionId;
        set => _inner.ConnectionId = value;
    }

    public override IFeatureCollection Features => _inner.Features;

    public override IDictionary<object, object?> Items
    {
        get => _inner.Items;
        set => _inner.Items = value;
    }

    public override void Abort() => _inner.Abort();

    public override void Abort(ConnectionAbortedException abortReason) => _inner.Abort(abortReason);

    public override async ValueTask DisposeAsync()
    {
        await _inner.DisposeAsync();
        await base.DisposeAsync();
    }
}
