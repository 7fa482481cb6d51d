using System.Net;
using System.Net.Security;
using Grpc.Core;
using Kv.Grpc.Http2;
using Kv.Grpc.Local;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Kv.Grpc;

/// <summary>Serves gRPC and ordinary HTTP on the same ports. <see cref="Http2Server"/> handles HTTP/2 and Kestrel
/// handles HTTP/1.1. Routing a call to its handler takes one dictionary lookup.
/// <code>
///   var server = new GrpcServer(options);
///   server.Add(KV.BindService(service));
///   server.AddUnary("/etcdserverpb.KV/Put", put.AnswerAsync);
///   await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 2379)], stop);
/// </code></summary>
public sealed class GrpcServer(GrpcServerOptions options) : IAsyncDisposable
{
    private readonly MethodBinder _methods = new(options.Faulted);
    private readonly List<MultiplexedPort> _ports = [];
    private KestrelHost? _kestrel;
    private PlainHttpMethod? _plain = options.PlainHttp;
    private CallApplication? _application;
    private Http2Server? _http2;

    /// <summary>The ALPN protocols to offer in the TLS handshake.</summary>
    public static IReadOnlyList<SslApplicationProtocol> TlsProtocols { get; } =
        [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11];

    /// <summary>The registered methods, with their counters.</summary>
    public IReadOnlyList<GrpcMethod> Methods => [.. _methods.Entries.Select(entry => entry.Method)];

    /// <summary>The addresses that the started server is bound to, in the order in which they were requested.
    /// </summary>
    public IReadOnlyList<EndPoint> EndPoints => [.. _ports.Select(port => port.EndPoint)];

    /// <summary>An invoker for in-process calls to this server. Usable once the server has started.</summary>
    public LocalCallInvoker Local => new(this);

    internal CallApplication Application =>
        _application ?? throw new InvalidOperationException("The server has not started.");

    public void Add(ServerServiceDefinition service)
    {
        ArgumentNullException.ThrowIfNull(service);
        Invariant.Require(_kestrel is null);
        service.BindService(_methods);
    }

    /// <summary>Adds a unary method that works on raw bytes. It replaces any method with the same path.</summary>
    public void AddUnary(string path, RawUnaryMethod method)
    {
        Invariant.Require(_kestrel is null);
        _methods.AddRaw(path, method);
    }

    /// <summary>Sets the handler for non-gRPC requests. Use this if the handler can only be created after the server.
    /// </summary>
    public void SetPlainHttpHandler(PlainHttpMethod answer)
    {
        Invariant.Require(_kestrel is null);
        _plain = answer;
    }

    /// <summary>Listens without TLS.</summary>
    /// <exception cref="IOException">An address is already in use.</exception>
    public Task StartAsync(IEnumerable<EndPoint> endPoints, CancellationToken cancelled = default) =>
        StartAsync(endPoints.Select(endPoint => new GrpcEndPoint(endPoint)), cancelled);

    /// <exception cref="IOException">An address is already in use, or nghttp2 is not installed.</exception>
    public async Task StartAsync(IEnumerable<GrpcEndPoint> endPoints, CancellationToken cancelled = default)
    {
        Invariant.Require(_kestrel is null);
        Nghttp2.EnsureLoaded();
        _kestrel = new KestrelHost(options);
        KestrelServerOptions settings = _kestrel.Settings;
        foreach (GrpcEndPoint endPoint in endPoints)
        {
            var port = new MultiplexedPort(_kestrel.Sockets, endPoint, options.FirstBytesTimeout);
            _ports.Add(port);
            settings.Listen(new Http1EndPoint(port), listen => listen.Protocols = HttpProtocols.Http1);
        }

        foreach (GrpcMethod method in Methods)
        {
            method.HasPriority = options.HasPriority?.Invoke(method) ?? false;
            method.HasBackpressure = options.Backpressure?.Applies(method) ?? false;
        }

        _application = new CallApplication(
            options with { PlainHttp = _plain }, new MethodTable(_methods.Entries));
        await _kestrel.Server.StartAsync(_application, cancelled);
        _http2 = new Http2Server(_application, options);
        foreach (MultiplexedPort port in _ports)
        {
            await port.BindAsync(cancelled);
            _http2.Serve(port);
        }
    }

    /// <summary>Stops accepting connections and sends GOAWAY on the open ones. Calls in flight may finish during the
    /// grace period; the rest are aborted.</summary>
    public async Task StopAsync(TimeSpan grace)
    {
        foreach (MultiplexedPort port in _ports)
            await port.UnbindAsync();
        if (_kestrel is null)
            return;

        using var patience = new CancellationTokenSource(grace);
        Task stopping = _http2?.StopAsync(patience.Token) ?? Task.CompletedTask;
        await _kestrel.Server.StopAsync(patience.Token);
        await stopping;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync(TimeSpan.Zero);
        foreach (MultiplexedPort port in _ports)
            await port.DisposeAsync();
        _ports.Clear();
        _http2?.Dispose();
        if (_kestrel is not null)
            await _kestrel.DisposeAsync();
    }
}
