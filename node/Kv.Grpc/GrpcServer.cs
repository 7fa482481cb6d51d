using System.Net;
using System.Net.Security;
using Grpc.Core;
using Kv.Grpc.Http2;
using Kv.Grpc.Local;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.DependencyInjection;

namespace Kv.Grpc;

/// <summary>An ASP.NET Core application on a <see cref="MultiplexedServer"/>, which serves gRPC and ordinary HTTP on
/// the same ports. Grpc.AspNetCore runs the typed methods. Raw methods bypass it, which saves a third of the
/// instructions of a Range call.
/// <code>
///   var server = new GrpcServer(options);
///   server.Add(KV.BindService(service));
///   server.AddUnary("/etcdserverpb.KV/Put", put.AnswerAsync);
///   await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 2379)], stop);
/// </code></summary>
public sealed class GrpcServer(GrpcServerOptions options) : IAsyncDisposable
{
    private readonly MethodBinder _methods = new(options.Faulted);
    private PlainHttpMethod? _plain = options.PlainHttp;
    private WebApplication? _host;
    private MultiplexedServer? _server;

    /// <summary>The ALPN protocols to offer in the TLS handshake.</summary>
    public static IReadOnlyList<SslApplicationProtocol> TlsProtocols { get; } =
        [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11];

    /// <summary>The registered methods, with their counters.</summary>
    public IReadOnlyList<GrpcMethod> Methods => [.. _methods.Methods];

    /// <summary>The addresses that the started server is bound to, in the order in which they were requested.
    /// </summary>
    public IReadOnlyList<EndPoint> EndPoints => _server?.EndPoints ?? [];

    /// <summary>An invoker for in-process calls to this server. Usable once the server has started.</summary>
    public LocalCallInvoker Local =>
        new(() => _server?.Calls ?? throw new InvalidOperationException("The server has not started."));

    public void Add(ServerServiceDefinition service)
    {
        ArgumentNullException.ThrowIfNull(service);
        Invariant.Require(_server is null);
        service.BindService(_methods);
    }

    /// <summary>Adds a unary method that works on raw bytes. It replaces any method with the same path.</summary>
    public void AddUnary(string path, RawUnaryMethod method)
    {
        Invariant.Require(_server is null);
        _methods.AddRaw(path, method);
    }

    /// <summary>Adds a bidirectional stream that works on raw bytes. It replaces any method with the same path.
    /// </summary>
    public void AddDuplex(string path, RawDuplexMethod method)
    {
        Invariant.Require(_server is null);
        _methods.AddRaw(path, method);
    }

    /// <summary>Sets the handler for non-gRPC requests. Use this if the handler can only be created after the server.
    /// </summary>
    public void SetPlainHttpHandler(PlainHttpMethod answer)
    {
        Invariant.Require(_server is null);
        _plain = answer;
    }

    /// <summary>Listens without TLS.</summary>
    /// <exception cref="IOException">An address is already in use.</exception>
    public Task StartAsync(IEnumerable<EndPoint> endPoints, CancellationToken cancellationToken = default) =>
        StartAsync(endPoints.Select(endPoint => new GrpcEndPoint(endPoint)), cancellationToken);

    /// <exception cref="IOException">An address is already in use, or nghttp2 is not installed.</exception>
    public async Task StartAsync(IEnumerable<GrpcEndPoint> endPoints, CancellationToken cancellationToken = default)
    {
        Invariant.Require(_server is null);
        Nghttp2.EnsureLoaded();
        foreach (GrpcMethod method in Methods)
        {
            method.HasPriority = options.HasPriority?.Invoke(method) ?? false;
            method.BeginsQuickly = options.BeginsQuickly?.Invoke(method) ?? false;
            method.HasBackpressure = options.Backpressure?.Applies(method) ?? false;
        }

        _host = ServerHost.Build(options with { PlainHttp = _plain }, _methods, endPoints);
        _server = (MultiplexedServer)_host.Services.GetRequiredService<IServer>();
        await _host.StartAsync(cancellationToken);
    }

    /// <summary>Stops accepting connections and sends GOAWAY on the open ones. Calls in flight may finish during the
    /// grace period; the rest are aborted.</summary>
    public async Task StopAsync(TimeSpan grace)
    {
        // The server is the host's only service. Stopping it directly avoids the host's own shutdown timeout.
        using var timeout = new CancellationTokenSource(grace, options.Time);
        if (_host is not null && _server is not null)
            await _server.StopAsync(timeout.Token);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync(TimeSpan.Zero);
        if (Interlocked.Exchange(ref _host, null) is { } host)
            await host.DisposeAsync();
    }
}
