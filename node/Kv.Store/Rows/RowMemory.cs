namespace Kv.Store;

/// <summary>Counts the memory that packed rows take outside the managed heap, in the whole process. Thread-safe.
/// </summary>
public static class RowMemory
{
    private static long _bytes;

    /// <summary>Includes rows that are no longer used, until a garbage collection has found them.</summary>
    public static long Bytes => Interlocked.Read(ref _bytes);

    // The garbage collector learns the size too, so that it runs before many unused rows have piled up.
    internal static void NoteAllocated(int bytes)
    {
        Interlocked.Add(ref _bytes, bytes);
        GC.AddMemoryPressure(bytes);
    }

    internal static void NoteFreed(int bytes)
    {
        Interlocked.Add(ref _bytes, -bytes);
        GC.RemoveMemoryPressure(bytes);
    }
}
