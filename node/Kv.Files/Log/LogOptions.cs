namespace Kv.Files.Log;

/// <summary>The options of a WAL writer. <paramref name="SegmentBytes"/> defaults to etcd's value; only tests change
/// it.</summary>
public sealed record LogOptions(long SegmentBytes = 64_000_000, ILogObserver? Observer = null)
{
    /// <summary>How many zeros are written ahead of small writes, to make their fsyncs cheaper.</summary>
    public int ZeroedAheadBytes { get; init; }
}
