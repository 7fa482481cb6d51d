using System.Net;
using Grpc.Net.Client;
using Kv.Client;
using Kv.Grpc;
using Kv.Memory;
using Kv.Node.Tests.Store;
using Kv.Server.Calls;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Server.Tokens;
using Kv.Store;
using Kv.Store.Leases;
using Kv.Store.Watching;
using Kv.Testing;
using ThreadLane = Kv.Node.Tests.Watching.ThreadLane;

namespace Kv.Node.Tests.Calls;

/// <summary>The Watch service over HTTP/2, on a store that the test writes to.</summary>
internal sealed class WatchServer : IAsyncDisposable
{
    private readonly StoreHarness _harness = new();
    private readonly ThreadLane _lane = new();
    private readonly GrpcServer _server = new(new GrpcServerOptions());

    private WatchServer(WatchLimits limits, Func<IHistory, IHistory> wrap)
    {
        Limits = limits;
        Hub = new WatchHub(wrap(_harness.Store), _lane, new WatchIdentity(1, 2, () => 3), limits, new Random(1));
        _harness.Store.Changes = Hub;
        var store = new StoreParts(
            _harness.Backend,
            _harness.Store,
            new LeaseStore(_harness.Backend, ttlMin: 1),
            new AlarmStore(_harness.Backend),
            new MembershipStore(_harness.Backend),
            new AuthStore(_harness.Backend),
            new SimpleTokens(new ManualTime(), TimeSpan.FromMinutes(5)));
        var authorizer = new Authorizer(
            store.Auth, store, (SimpleTokens)store.Tokens, CatchUpAsync, takesCertificates: false);
        store.Auth.OnChanged = Hub.CheckRights;
        Parts = store;
        var observer = new WatchObserver(Metrics.Watch, Metrics.Requests);
        _server.Add(new WatchGrpcService(Hub, authorizer, observer) { Time = Time }.Bind());
    }

    /// <summary>Measures how long a watcher is without its right, and a stream without watchers.</summary>
    public ManualTime Time { get; } = new();

    public NodeMetrics Metrics { get; } = new(() => []);

    public WatchLimits Limits { get; }

    public WatchHub Hub { get; }

    public StoreParts Parts { get; }

    /// <summary>Applies the changes that other members have already acknowledged.</summary>
    public Action? OnCatchingUp { get; set; }

    public GrpcServer Server => _server;

    /// <summary>The number of requests read from clients.</summary>
    public long Received => _server.Methods.Single().Counts.Received;

    private string Address => $"http://127.0.0.1:{((IPEndPoint)_server.EndPoints[0]).Port}";

    public static async Task<WatchServer> StartAsync(
        WatchLimits? limits = null, Func<IHistory, IHistory>? wrap = null, MemoryBudget? memory = null)
    {
        var server = new WatchServer(limits ?? WatchLimits.Default, wrap ?? (history => history));
        ConnectionQuota? quota = memory is null ? null : new ConnectionQuota(memory: memory);
        await server._server.StartAsync([new GrpcEndPoint(new IPEndPoint(IPAddress.Loopback, 0)) { Quota = quota }]);
        return server;
    }

    /// <summary>Opens a new connection with the smallest flow-control window that the client allows.</summary>
    /// <param name="userAgent">Replaces the user agent of gRPC for .NET, to imitate another library.</param>
    public ClientChannel Connect(string userAgent = "test") => new(
        Address,
        new GrpcChannelOptions
        {
            HttpHandler = new UserAgentHandler(userAgent)
            {
                InnerHandler = new SocketsHttpHandler { InitialHttp2StreamWindowSize = 65_535 },
            },
            DisposeHttpClient = true,
        });

    public void Put(string key, string value) => _harness.Put(key, value);

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        await Eventually.HoldsAsync(() => Hub.Counters is { Streams: 0, Watchers: 0 }, "the hub is done");
        _lane.Dispose();
        _harness.Dispose();
        Metrics.Dispose();
    }

    private ValueTask CatchUpAsync()
    {
        OnCatchingUp?.Invoke();
        return ValueTask.CompletedTask;
    }

    private sealed class UserAgentHandler(string userAgent) : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Headers.Remove("User-Agent");
            request.Headers.TryAddWithoutValidation("User-Agent", userAgent);
            return base.SendAsync(request, cancellationToken);
        }
    }
}
