using Kv.Server.Heap;
using Kv.Testing;

namespace Kv.Node.Tests.Heap;

internal sealed class ModelHeap(ManualTime time) : IHeap
{
    public long LiveBytes { get; set; }

    public long GarbageBytes { get; set; }

    public long OutsideBytes { get; set; }

    public int Collections { get; private set; }

    public int BackgroundCollections { get; private set; }

    public int Trims { get; private set; }

    public int NativeTrims { get; private set; }

    public long LimitBytes { get; init; } = 1_000_000_000;

    public long UsedBytes => LiveBytes + GarbageBytes;

    public long CommittedBytes => UsedBytes;

    /// <summary>Whether allocations fail until the next trim.</summary>
    public bool IsExhausted { get; set; }

    public long CommittedBytesMax => IsExhausted ? throw new InsufficientMemoryException() : CommittedBytes;

    public long AllocatedBytes { get; set; }

    public void Collect()
    {
        time.Advance(TimeSpan.FromMilliseconds(100));
        GarbageBytes = 0;
        Collections++;
    }

    public void CollectInBackground() => BackgroundCollections++;

    public void TrimNative() => NativeTrims++;

    public void Trim()
    {
        GarbageBytes = 0;
        IsExhausted = false;
        Trims++;
    }
}
