namespace Kv.Benchmarks.Kubernetes;

/// <summary>A checksum of revisions that ignores their order. Thread-safe.</summary>
public sealed class RevisionSum
{
    private long _count;
    private long _sum;

    public (long Count, long Sum) Value => (Interlocked.Read(ref _count), Interlocked.Read(ref _sum));

    public void Add(long revision)
    {
        Interlocked.Add(ref _sum, revision);
        Interlocked.Increment(ref _count);
    }
}
