using Kv.Kubernetes.Informers;
using Kv.Kubernetes.Queues;

namespace Kv.Kubernetes.Reconciliation;

/// <summary>Settings of a controller.</summary>
public sealed record ControllerOptions
{
    /// <summary>The name used in logs and metrics.</summary>
    public required string Name { get; init; }

    /// <summary>The number of objects reconciled concurrently, so that a slow one does not delay the others.
    /// Routine work gets at most three quarters of them.</summary>
    public int Workers { get; init; } = 4;

    /// <summary>The timeout of one reconcile. To wait for something, requeue instead of blocking.</summary>
    public TimeSpan ReconcileMax { get; init; } = TimeSpan.FromMinutes(2);

    public WorkQueueOptions Queue { get; init; } = new();

    public InformerOptions Informer { get; init; } = new();
}
