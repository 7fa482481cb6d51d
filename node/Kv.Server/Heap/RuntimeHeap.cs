using System.Runtime;
using Kv.Primitives;
using Kv.Store;

namespace Kv.Server.Heap;

/// <summary>The heap of this process.</summary>
internal sealed class RuntimeHeap : IHeap
{
    public long LimitBytes => HeapLimit.Bytes;

    public long UsedBytes => GC.GetTotalMemory(forceFullCollection: false);

    public long CommittedBytes => Math.Max(GC.GetGCMemoryInfo().TotalCommittedBytes, UsedBytes);

    public long CommittedBytesMax
    {
        get
        {
            GCMemoryInfo last = GC.GetGCMemoryInfo();
            return last.TotalCommittedBytes + Math.Max(0, UsedBytes - (last.HeapSizeBytes - last.FragmentedBytes));
        }
    }

    public long OutsideBytes => RowMemory.Bytes;

    public long AllocatedBytes => GC.GetTotalAllocatedBytes();

    /// <summary>Prepares for serving, after the key index is loaded. The next collections would take 100 ms each: two
    /// move a large index to the old generation, and the third finds that it refers to nothing young.</summary>
    public static void Settle()
    {
        const long LargeBytes = 32 << 20;
        for (int round = 0; round < 3 && GC.GetTotalMemory(forceFullCollection: false) > LargeBytes; round++)
            GC.Collect(generation: 1);

        // From now on, a full collection blocks only if memory is short.
        GCSettings.LatencyMode = GCLatencyMode.SustainedLowLatency;
    }

    public void Collect() => GC.Collect();

    public void CollectInBackground() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);

    public void Trim() => FreeMemory.ReturnManaged();

    public void TrimNative() => FreeMemory.ReturnNative();
}
