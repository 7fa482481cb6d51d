using Kv.Kubernetes.LeaderElection;

namespace Kv.Kubernetes.Hosting;

/// <summary>Settings of the operator process.</summary>
public sealed record OperatorSettings
{
    public required string Name { get; init; }

    /// <summary>Null turns the election off, which is safe only with a single replica.</summary>
    public LeaderElectionConfig? LeaderElection { get; init; }

    /// <summary>Startup fails if the caches have not synced within this time.</summary>
    public TimeSpan SyncMax { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>How long workers may take to stop.</summary>
    public TimeSpan StopMax { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>An informer counts as stuck after this long without contact with the server.</summary>
    public TimeSpan SilenceMax { get; init; } = TimeSpan.FromMinutes(15);
}
