namespace Kv.Replication;

/// <summary>Chooses the pause between two reads of the log for an archiver. A long read delays the requests that need
/// the same core, so a busy member reads about one batch at a time. A quiet member seldom wakes up.</summary>
public static class LogFeedPace
{
    public static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(10);
    public static readonly TimeSpan PauseMax = TimeSpan.FromMilliseconds(250);

    /// <param name="bytes">The number of bytes appended to the log during the last pause.</param>
    public static TimeSpan PauseAfter(TimeSpan last, long bytes) => TimeSpan.FromTicks(Math.Clamp(
        last.Ticks * LogFeedCursor.BatchBytes / Math.Max(1, bytes), PauseMin.Ticks, PauseMax.Ticks));
}
