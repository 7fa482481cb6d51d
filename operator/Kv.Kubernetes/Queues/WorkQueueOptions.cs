namespace Kv.Kubernetes.Queues;

/// <summary>A work queue's limits on routine work, and its backoff for failed keys, which doubles up to a maximum.
/// </summary>
public sealed record WorkQueueOptions
{
    public TimeSpan BackoffFirst { get; init; } = TimeSpan.FromMilliseconds(5);

    /// <summary>The longest backoff. It is short, so that a key is retried soon after a long-lasting problem is
    /// fixed.</summary>
    public TimeSpan BackoffMax { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>A key that is added with at least this delay counts as routine, so it waits behind the urgent
    /// keys.</summary>
    public TimeSpan RoutineDelay { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How many routine keys are handed out at once. Further workers stay free for urgent ones.</summary>
    public int RoutineMax { get; init; } = int.MaxValue;

    /// <summary>The maximum number of routine keys that are being processed and that began less than
    /// <see cref="BusyFor"/> ago. The limit leaves CPU time for urgent work. Work that takes longer is probably waiting
    /// for something, so it no longer counts.</summary>
    public int BusyRoutineMax { get; init; } = int.MaxValue;

    public TimeSpan BusyFor { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Once a routine key has waited this long, it goes before the urgent keys, so that urgent keys cannot
    /// starve it. This applies only while no other routine key is being processed.</summary>
    public TimeSpan RoutinePatience { get; init; } = TimeSpan.FromMinutes(1);
}
