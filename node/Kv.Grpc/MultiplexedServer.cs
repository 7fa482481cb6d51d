using System.Net;
using Kv.Grpc.Http2;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Grpc;

/// <summary>The ASP.NET Core server. It serves HTTP/2 with nghttp2 and leaves HTTP/1.1 to Kestrel, whose own HTTP/2
/// takes twice the instructions and cannot share a plaintext port.
/// <code>
///   Http2Server ──────┐                      ┌─► raw handler
///   Kestrel ──────────┼─► CallApplication ───┼─► ASP.NET Core routing ─► Grpc.AspNetCore ─► typed handler
///   LocalCallInvoker ─┘   admission, budget  └─► plain HTTP handler
/// </code></summary>
internal sealed class MultiplexedServer(
    IServer kestrel,
    IReadOnlyList<MultiplexedPort> ports,
    MethodBinder methods,
    GrpcServerOptions options,
    IServiceProvider services) : IServer, IAsyncDisposable
{
    // Services are singletons, so requests need no dependency injection scope.
    private readonly ServiceProvidersFeature _services = new() { RequestServices = services };
    private Http2Server? _http2;

    public IFeatureCollection Features { get; } = new FeatureCollection();

    public IReadOnlyList<EndPoint> EndPoints => [.. ports.Select(port => port.EndPoint)];

    /// <summary>Null until the server starts.</summary>
    public CallApplication? Calls { get; private set; }

    public async Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
        where TContext : notnull
    {
        Calls = new CallApplication(options, methods.BuildTable(request => RunAsync(application, request)));
        await kestrel.StartAsync(Calls, cancellationToken);
        _http2 = new Http2Server(Calls, options);
        foreach (MultiplexedPort port in ports)
        {
            await port.BindAsync(cancellationToken);
            _http2.Serve(port);
        }
    }

    /// <param name="cancellationToken">Aborts the calls that are still in flight.</param>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        foreach (MultiplexedPort port in ports)
            await port.UnbindAsync();
        Task stopping = _http2?.StopAsync(cancellationToken) ?? Task.CompletedTask;
        await kestrel.StopAsync(cancellationToken);
        await stopping;
    }

    public void Dispose() => _http2?.Dispose();

    public async ValueTask DisposeAsync()
    {
        foreach (MultiplexedPort port in ports)
            await port.DisposeAsync();
        Dispose();
    }

    private async Task RunAsync<TContext>(IHttpApplication<TContext> application, IFeatureCollection request)
        where TContext : notnull
    {
        request.Set<IServiceProvidersFeature>(_services);
        TContext context = application.CreateContext(request);
        try
        {
            await application.ProcessRequestAsync(context);
        }
        finally
        {
            application.DisposeContext(context, exception: null);
        }
    }
}
