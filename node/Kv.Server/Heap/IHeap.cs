namespace Kv.Server.Heap;

/// <summary>The garbage-collected heap, as <see cref="MemoryMonitor"/> sees it.</summary>
internal interface IHeap
{
    /// <summary>The size that the heap must not exceed.</summary>
    long LimitBytes { get; }

    /// <summary>The size of all objects, including garbage that has not been collected.</summary>
    long UsedBytes { get; }

    /// <summary>The memory that the heap has taken from the operating system.</summary>
    long CommittedBytes { get; }

    /// <summary>An upper bound of that memory. <see cref="CommittedBytes"/> may be as old as the last collection.
    /// </summary>
    long CommittedBytesMax { get; }

    /// <summary>The memory that the store's list of rows takes beside the heap. The heap's limit does not cover it, but
    /// the container's limit does.</summary>
    long OutsideBytes { get; }

    /// <summary>The total size of all allocations since the process started.</summary>
    long AllocatedBytes { get; }

    /// <summary>Collects all garbage. This pauses the process.</summary>
    void Collect();

    /// <summary>Starts collecting all garbage, while the process keeps running.</summary>
    void CollectInBackground();

    /// <summary>Collects, moves the objects together and returns all free memory. This has the longest pause.</summary>
    void Trim();

    /// <summary>Returns the C library's free memory, which nghttp2 and the database file's commits leave behind. This
    /// takes about a millisecond.</summary>
    void TrimNative();
}
