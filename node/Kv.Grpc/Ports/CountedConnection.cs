using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Grpc;

/// <summary>A connection that holds a slot of its port's quota until it is disposed. The transport's own
/// <c>ConnectionClosed</c> is too early: it fires when the client stops sending, while the socket may stay open.
/// </summary>
internal sealed class CountedConnection : ConnectionContext
{
    private readonly ConnectionContext _socket;
    private readonly ConnectionSlot _slot;

    public CountedConnection(ConnectionContext socket, ConnectionQuota quota)
    {
        _socket = socket;
        _slot = quota.Admit(socket.RemoteEndPoint, socket.Abort);
        Features.Set(_slot);
        Transport = socket.Transport;
        ConnectionClosed = socket.ConnectionClosed;
        LocalEndPoint = socket.LocalEndPoint;
        RemoteEndPoint = socket.RemoteEndPoint;
    }

    public override IDuplexPipe Transport { get; set; }

    public override string ConnectionId
    {
        get => _socket.ConnectionId;
        set => _socket.ConnectionId = value;
    }

    public override IFeatureCollection Features => _socket.Features;

    public override IDictionary<object, object?> Items
    {
        get => _socket.Items;
        set => _socket.Items = value;
    }

    public override void Abort() => _socket.Abort();

    public override void Abort(ConnectionAbortedException abortReason) => _socket.Abort(abortReason);

    public override async ValueTask DisposeAsync()
    {
        try
        {
            await _socket.DisposeAsync();
            await base.DisposeAsync();
        }
        finally
        {
            _slot.Release();
        }
    }
}
