namespace Kv.Server.Maintenance;

/// <summary>Samples the store's revision at regular intervals. The sample taken one retention period ago is the
/// revision to compact to.</summary>
public sealed class RevisionHistory(TimeSpan retention)
{
    private const int SamplesPerPeriod = 10;

    private static readonly TimeSpan LongestPeriod = TimeSpan.FromHours(1);

    private readonly Queue<long> _samples = new();

    public TimeSpan Retention => retention;

    /// <summary>The sampling interval: ten times per retention period, but at least ten times an hour.</summary>
    public TimeSpan Interval { get; } =
        (retention < LongestPeriod ? retention : LongestPeriod) / SamplesPerPeriod;

    private int SamplesMax => (int)(retention / Interval);

    /// <summary>Takes a sample; returns the revision to compact to, or 0 while the node has not run long
    /// enough.</summary>
    public long Sample(long revision)
    {
        _samples.Enqueue(revision);
        return _samples.Count > SamplesMax ? _samples.Dequeue() : 0;
    }
}
