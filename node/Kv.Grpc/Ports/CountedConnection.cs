using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Kv.Grpc;

/// <summary>A connection that holds a slot of its port's quota until it is disposed. The transport's own
/// <c>ConnectionClosed</c> is too early: it fires when the client stops sending, while the socket may stay open.
/// </summary>
internal sealed class CountedConnection : WrappedConnection
{
    private readonly ConnectionSlot _slot;

    public CountedConnection(ConnectionContext socket, ConnectionQuota quota)
        : base(socket, socket.Transport)
    {
        _slot = quota.Admit(socket.RemoteEndPoint, Features.Get<IConnectionSocketFeature>()?.Socket, socket.Abort);
        Features.Set(_slot);
    }

    /// <summary>Called after the socket has been closed.</summary>
    public Action? OnClosed { get; set; }

    public override async ValueTask DisposeAsync()
    {
        try
        {
            await base.DisposeAsync();
        }
        finally
        {
            _slot.Release();
            Action? closed = OnClosed;
            OnClosed = null;
            closed?.Invoke();
        }
    }
}
