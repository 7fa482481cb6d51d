namespace Kv.Kubernetes.Queues;

/// <summary>The backoff for failed keys. The delay doubles up to a maximum, and retries never stop.</summary>
public sealed record WorkQueueOptions
{
    public TimeSpan BackoffFirst { get; init; } = TimeSpan.FromMilliseconds(5);

    /// <summary>Kept short, so that a key is retried soon after a long-lasting fault is fixed.</summary>
    public TimeSpan BackoffMax { get; init; } = TimeSpan.FromMinutes(1);
}
