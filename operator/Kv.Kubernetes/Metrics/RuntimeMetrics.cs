using System.Diagnostics.Metrics;

namespace Kv.Kubernetes.Metrics;

/// <summary>The metrics of the client and the runtime. They use the names from controller-runtime and client-go, so
/// existing dashboards and alerts work. There is one meter per process, or per test.</summary>
public sealed class RuntimeMetrics : IDisposable
{
    public const string MeterName = "Kv.Kubernetes";

    public RuntimeMetrics()
    {
        Meter = new Meter(MeterName);

        // Create the exporter before any instrument, so that it records the initial zeros.
        Exporter = new MetricsExporter(Meter);
        RestClient = new RestClientMetrics(Meter);
        Queues = new WorkQueueMetrics(Meter);
        Controllers = new ControllerMetrics(Meter);
        LeaderElection = new LeaderElectionMetrics(Meter);
        Informers = new InformerMetrics(Meter);
        ProcessMetrics.Create(Meter);
    }

    /// <summary>Other components create their instruments on this meter.</summary>
    public Meter Meter { get; }

    /// <summary>Exports <see cref="Meter"/> for Prometheus.</summary>
    public MetricsExporter Exporter { get; }

    internal RestClientMetrics RestClient { get; }

    internal WorkQueueMetrics Queues { get; }

    internal ControllerMetrics Controllers { get; }

    internal LeaderElectionMetrics LeaderElection { get; }

    internal InformerMetrics Informers { get; }

    public void Dispose()
    {
        Exporter.Dispose();
        Meter.Dispose();
    }
}
