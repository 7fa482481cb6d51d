namespace Kv.Operator.Clusters.Model;

/// <summary>The volume and the memory that a database needs. docs/reference/sizing.md follows these rules.</summary>
public static class StoreSizing
{
    /// <summary>A typical write-ahead log: five segments, and the next one.</summary>
    public const long LogBytes = 384L << 20;

    /// <summary>The memory request of a member whose spec and namespace set none.</summary>
    public const long DefaultRequestMebibytes = 256;

    /// <summary>The least memory that kv-node needs under load, without its data.</summary>
    private const long BaseMebibytes = 512;

    /// <summary>The database is cached, and the index of small keys can be as large as the database.</summary>
    public static long DefaultMemoryMebibytes(long quotaBytes) => BaseMebibytes + (2 * (quotaBytes >> 20));

    /// <summary>The file system takes up to a tenth of a volume.</summary>
    /// <param name="volumeBytes">0 if it is not known.</param>
    public static bool FitsVolume(long bytes, long volumeBytes) => volumeBytes == 0 || bytes <= volumeBytes / 10 * 9;

    /// <summary>Whether the data stays in the page cache, with a fifth of the memory left for the heap.</summary>
    /// <param name="limitBytes">0 if there is no limit.</param>
    public static bool FitsMemory(long bytes, long limitBytes) => limitBytes == 0 || bytes <= limitBytes / 5 * 4;
}
