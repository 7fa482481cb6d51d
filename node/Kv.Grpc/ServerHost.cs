using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Kv.Grpc;

/// <summary>Builds the ASP.NET Core application of a <see cref="GrpcServer"/>. It starts from the empty builder, so it
/// reads no ASPNETCORE_ variables or appsettings files and logs nothing.</summary>
internal static class ServerHost
{
    private const int TcpKeepAliveSeconds = 15; // Go's default

    // How much is read from a socket ahead of processing it. Kestrel's 1 MiB adds up over many paused connections.
    private const int ReadAheadBytes = 128 * 1024;

    // What a connection may have unsent without its flush waiting. No budget counts that, and Kestrel allows 64 KiB.
    private const int UnsentBytesMax = 8 * 1024;

    // Effectively infinite. An infinite timeout overflows inside Kestrel, which then closes idle connections
    // immediately.
    private static readonly TimeSpan IdleMax = TimeSpan.FromDays(3650);

    public static WebApplication Build(
        GrpcServerOptions options, MethodBinder methods, IEnumerable<GrpcEndPoint> endPoints)
    {
        // The default content root is the working directory, which may have been deleted.
        WebApplicationBuilder builder =
            WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ContentRootPath = "/" });
        builder.Services.AddSingleton<IHostLifetime, OwnedLifetime>();
        AddKestrel(builder);
        builder.Services.AddSingleton<IServer>(services => new MultiplexedServer(
            services.GetRequiredKeyedService<IServer>(HttpProtocols.Http1),
            [.. endPoints.Select(endPoint => AddPort(services, endPoint, options))],
            methods,
            options,
            services));
        if (methods.BuildTyped() is not { } typed)
            return builder.Build();

        // CallApplication rejects unknown methods and oversized messages, with etcd's texts.
        builder.Services.AddGrpc(grpc =>
        {
            grpc.IgnoreUnknownServices = true;
            grpc.MaxReceiveMessageSize = null;
        });
        WebApplication application = builder.Build();

        // The first typed call builds the routes, so that they do not delay the node's start.
        var routes = new Lazy<RequestDelegate>(() => ((IApplicationBuilder)application).New()
            .UseRouting()
            .UseEndpoints(endpoints => endpoints.MapGrpcService(typed))
            .Build());
        application.Run(context => routes.Value(context));
        return application;
    }

    // Kestrel must come from the container. Constructed directly, it cannot be given a memory pool.
    private static void AddKestrel(WebApplicationBuilder builder)
    {
        builder.WebHost.UseKestrelCore();
        builder.Services.AddSingleton<IMemoryPoolFactory<byte>>(BlockPool.Sockets);
        ServiceDescriptor kestrel = builder.Services.Single(service => service.ServiceType == typeof(IServer));
        builder.Services.Remove(kestrel);
        builder.Services.AddKeyedSingleton(typeof(IServer), HttpProtocols.Http1, kestrel.ImplementationType!);
        builder.Services.AddSingleton<IConnectionListenerFactory, Http1ListenerFactory>();
        builder.Services.Configure<SocketTransportOptions>(transport => Configure(transport));
        builder.Services.Configure<KestrelServerOptions>(settings => Configure(settings));
    }

    private static MultiplexedPort AddPort(IServiceProvider services, GrpcEndPoint endPoint, GrpcServerOptions options)
    {
        SocketTransportFactory sockets =
            services.GetServices<IConnectionListenerFactory>().OfType<SocketTransportFactory>().Single();
        endPoint = endPoint with { Quota = endPoint.Quota ?? new ConnectionQuota(memory: options.Budget?.Memory) };
        var port = new MultiplexedPort(sockets, endPoint, options.FirstBytesTimeout, options.Time);
        services.GetRequiredService<IOptions<KestrelServerOptions>>().Value.Listen(new Http1EndPoint(port), listen =>
        {
            listen.Protocols = HttpProtocols.Http1;
            listen.Use(next => connection => RequestHeadReader.ServeAsync(connection, next));
        });
        return port;
    }

    private static void Configure(SocketTransportOptions transport)
    {
        // A flush sends on the caller's thread. The reader of a connection continues on the pool thread that has
        // received its bytes, and the socket is not read again until it returns.
        transport.UnsafePreferInlineScheduling = true;
        transport.CreateBoundListenSocket = Listen;
        transport.MaxReadBufferSize = ReadAheadBytes;
        transport.MaxWriteBufferSize = UnsentBytesMax;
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
        settings.AllowHostHeaderOverride = true; // as in Go, the host of an absolute target applies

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

    /// <summary>Replaces the default lifetime, which would handle the process's signals.</summary>
    private sealed class OwnedLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
