using System.Runtime.InteropServices;

namespace Kv.Primitives;

/// <summary>Returns memory that the process no longer uses to the system.</summary>
public static partial class FreeMemory
{
    /// <summary>Pauses all threads while it moves the whole managed heap.</summary>
    public static void ReturnManaged() =>
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);

    /// <summary>The C library keeps what OpenSSL and the JIT compiler have freed, in several arenas for each core.
    /// </summary>
    public static void ReturnNative() => _ = MallocTrim(keptBytes: 0);

    public static void ReturnAll()
    {
        ReturnManaged();
        ReturnNative();
    }

    [LibraryImport("libc", EntryPoint = "malloc_trim")]
    private static partial int MallocTrim(nuint keptBytes);
}
