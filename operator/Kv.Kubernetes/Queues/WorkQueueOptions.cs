namespace Kv.Kubernetes.Queues;

/// <summary>The backoff for failed keys, which doubles up to a maximum, and the place of routine work.</summary>
public sealed record WorkQueueOptions
{
    public TimeSpan BackoffFirst { get; init; } = TimeSpan.FromMilliseconds(5);

    /// <summary>Kept short, so that a key is retried soon after a long-lasting fault is fixed.</summary>
    public TimeSpan BackoffMax { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>A key that is added with at least this delay is routine.</summary>
    public TimeSpan RoutineDelay { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How many routine keys are handed out at once. Further workers stay free for urgent ones.</summary>
    public int RoutineMax { get; init; } = int.MaxValue;

    /// <summary>How many routine keys may have begun within <see cref="BusyFor"/>, and not ended. Urgent work shares
    /// the CPU with them. Work that takes longer probably waits for something, so it no longer counts.</summary>
    public int BusyRoutineMax { get; init; } = int.MaxValue;

    public TimeSpan BusyFor { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>After this wait, one routine key at a time goes first, so that urgent keys cannot starve the rest.
    /// </summary>
    public TimeSpan RoutinePatience { get; init; } = TimeSpan.FromMinutes(1);
}
