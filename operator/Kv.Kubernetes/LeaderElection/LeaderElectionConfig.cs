namespace Kv.Kubernetes.LeaderElection;

/// <summary>The Lease and the timings for leader election. The defaults are the usual ones in Kubernetes.</summary>
public sealed record LeaderElectionConfig
{
    public required string LeaseNamespace { get; init; }

    public required string LeaseName { get; init; }

    /// <summary>This candidate's identity. It must be unique across processes and restarts.</summary>
    public string Identity { get; init; } = $"{Environment.MachineName}_{Guid.NewGuid()}";

    /// <summary>How long other candidates wait after the leader's last renewal before they take over.</summary>
    public TimeSpan LeaseDuration { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>How long the leader retries a renewal before it steps down. Must be well below the lease duration.
    /// </summary>
    public TimeSpan RenewDeadline { get; init; } = TimeSpan.FromSeconds(10);

    public TimeSpan RetryPeriod { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The timeout of one attempt. Two attempts must fit into the renew deadline.</summary>
    public TimeSpan RequestMax => TimeSpan.FromSeconds(Math.Max(1, RenewDeadline.TotalSeconds / 2));
}
