using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Kv.Grpc;

/// <summary>Builds Kestrel through its dependency injection container. Constructed directly, Kestrel gets a memory pool
/// that never reuses buffers. The container is not used once the server runs.</summary>
internal sealed class KestrelHost : IAsyncDisposable
{
    private const int TcpKeepAliveSeconds = 15; // Go's default

    // Effectively infinite. An infinite timeout overflows inside Kestrel, which then closes idle connections
    // immediately.
    private static readonly TimeSpan IdleMax = TimeSpan.FromDays(3650);

    private readonly WebApplication _container;

    public KestrelHost(GrpcServerOptions options)
    {
        // The default content root is the working directory, which may have been deleted.
        WebApplicationBuilder builder =
            WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ContentRootPath = "/" });
        builder.WebHost.UseKestrelCore();
        builder.Services.AddSingleton<IConnectionListenerFactory, Http1ListenerFactory>();
        builder.Services.Configure<SocketTransportOptions>(transport => Configure(transport, options));
        builder.Services.Configure<KestrelServerOptions>(settings => Configure(settings));
        if (options.Logs is not null)
            builder.Services.AddSingleton(options.Logs);
        _container = builder.Build();
    }

    public IServer Server => _container.Services.GetRequiredService<IServer>();

    public KestrelServerOptions Settings =>
        _container.Services.GetRequiredService<IOptions<KestrelServerOptions>>().Value;

    public IConnectionListenerFactory Sockets =>
        _container.Services.GetServices<IConnectionListenerFactory>().OfType<SocketTransportFactory>().Single();

    public ValueTask DisposeAsync() => _container.DisposeAsync();

    private static void Configure(SocketTransportOptions transport, GrpcServerOptions options)
    {
        transport.UnsafePreferInlineScheduling = options.RunInlineOnIoThreads;
        transport.CreateBoundListenSocket = Listen;
    }

    // Idle connections are never closed, so TCP keepalive has to detect dead clients. Accepted sockets inherit these
    // options from the listening socket.
    private static Socket Listen(EndPoint endPoint)
    {
        if (endPoint is UnixDomainSocketEndPoint file)
            StaleSocket.Remove(file);
        Socket socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endPoint);
        if (socket.ProtocolType == ProtocolType.Tcp)
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, optionValue: true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, TcpKeepAliveSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, TcpKeepAliveSeconds);
        }

        return socket;
    }

    private static void Configure(KestrelServerOptions settings)
    {
        settings.AddServerHeader = false;

        // Go passes headers that are not valid UTF-8 on to the handler. Latin-1 does the same here, because it accepts
        // every byte.
        settings.RequestHeaderEncodingSelector = _ => Encoding.Latin1;
        settings.ResponseHeaderEncodingSelector = _ => Encoding.Latin1;

        KestrelServerLimits limits = settings.Limits;
        limits.MaxRequestBodySize = null; // streams are endless; each message has its own limit
        limits.MinRequestBodyDataRate = null; // a watch may be silent for days
        limits.MinResponseDataRate = null; // a slow client costs only a few buffers
        limits.KeepAliveTimeout = IdleMax;
        limits.MaxRequestHeadersTotalSize = GrpcServerOptions.HeadersMaxBytes;
    }
}
