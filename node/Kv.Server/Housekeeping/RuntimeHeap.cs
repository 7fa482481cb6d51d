namespace Kv.Server.Housekeeping;

/// <summary>The heap of this process.</summary>
internal sealed class RuntimeHeap : IHeap
{
    public long LimitBytes { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    public long UsedBytes => GC.GetTotalMemory(forceFullCollection: false);

    public long CommittedBytes => Math.Max(GC.GetGCMemoryInfo().TotalCommittedBytes, UsedBytes);

    public long AllocatedBytes => GC.GetTotalAllocatedBytes();

    public void Collect() => GC.Collect();

    public void Trim() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
}
