using Kv.Grpc;

namespace Kv.Server.Metrics;

/// <summary>All metrics of a node, grouped by component. Names, types, labels and buckets match etcd's. See
/// docs/reference/metrics.md.</summary>
public sealed class NodeMetrics : IDisposable
{
    private readonly MeterBridge _bridge;

    /// <param name="methods">Returns the methods of the gRPC servers. Called on every scrape.</param>
    /// <param name="isExtensive">Whether to record call latency per method.</param>
    public NodeMetrics(Func<IReadOnlyList<GrpcMethod>> methods, bool isExtensive = false)
    {
        Server = new ServerMetrics(Registry);
        Requests = new RequestMetrics(Registry);
        Disk = new DiskMetrics(Registry);
        Mvcc = new MvccMetrics(Registry);
        Watch = new WatchMetrics(Registry);
        Leases = new LeaseMetrics(Registry);
        Health = new HealthMetrics(Registry);
        Load = new LoadMetrics(Registry);
        Connections = new ConnectionMetrics(Registry);
        Tokens = Registry.Gauge("kv_node_auth_tokens", "Simple auth tokens that this member stores.");
        StoreLimits = new StoreLimitMetrics(Registry);
        DataChecks = new DataCheckMetrics(Registry);
        Usage = new UsageMetrics(Registry);
        Peers = new PeerMetrics(Registry);
        GrpcMetrics.AddTo(Registry, methods);
        Handling = isExtensive ? new GrpcLatencyMetrics(Registry) : null;
        ProcessMetrics.AddTo(Registry);
        _bridge = new MeterBridge(Registry);
    }

    public MetricRegistry Registry { get; } = new();

    public ServerMetrics Server { get; }

    public RequestMetrics Requests { get; }

    public DiskMetrics Disk { get; }

    public MvccMetrics Mvcc { get; }

    public WatchMetrics Watch { get; }

    public LeaseMetrics Leases { get; }

    public HealthMetrics Health { get; }

    public LoadMetrics Load { get; }

    public ConnectionMetrics Connections { get; }

    public Gauge Tokens { get; }

    public StoreLimitMetrics StoreLimits { get; }

    public DataCheckMetrics DataChecks { get; }

    public PeerMetrics Peers { get; }

    /// <summary>Null unless <c>--metrics=extensive</c> is set.</summary>
    public GrpcLatencyMetrics? Handling { get; }

    internal UsageMetrics Usage { get; }

    public void Dispose() => _bridge.Dispose();
}
