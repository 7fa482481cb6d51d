namespace Kv.Benchmarks.Kubernetes;

/// <summary>What one node of a Kubernetes cluster adds to the store's load. The heartbeats' and the status' periods are
/// Kubernetes' defaults. The other rates are estimates for a busy cluster.</summary>
/// <param name="PodsPerNode">Zero means heartbeats only.</param>
public sealed record Profile(int PodsPerNode)
{
    public const double HeartbeatsPerSecond = 1.0 / 10;
    public const int HeartbeatBytes = 500;
    public const int ObjectBytes = 10_000;
    public const int EventBytes = 700;

    /// <summary>A pod is created, updated six times and deleted.</summary>
    public const int WritesPerPod = 8;

    public const int EventSeconds = 3660;
    public const int EventsPerLease = 1000;
    public const int ApiServers = 3;

    /// <summary>The types that each API server watches although nothing changes them.</summary>
    public const int QuietTypes = 63;

    public const int PageKeys = 10_000;

    /// <summary>Since Kubernetes 1.34, each API server lists all cached objects every 5 to 7.5 minutes.</summary>
    public static readonly TimeSpan ListPeriod = TimeSpan.FromMinutes(6.25) / ApiServers;

    public static readonly TimeSpan CompactionPeriod = TimeSpan.FromMinutes(5);

    /// <summary>Each API server counts the events once a minute.</summary>
    public static readonly TimeSpan CountPeriod = TimeSpan.FromMinutes(1) / ApiServers;

    public bool HasPods => PodsPerNode > 0;

    public double StatusesPerSecond => HasPods ? 1.0 / 300 : 0;

    public double PodWritesPerSecond => HasPods ? 0.005 * WritesPerPod : 0;

    public double EventsPerSecond => HasPods ? 0.025 : 0;

    public double GetsPerSecond => HasPods ? 0.04 : 0;

    public double WritesPerSecond => HeartbeatsPerSecond + StatusesPerSecond + PodWritesPerSecond + EventsPerSecond;
}
