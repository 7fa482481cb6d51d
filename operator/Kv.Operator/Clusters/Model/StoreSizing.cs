namespace Kv.Operator.Clusters.Model;

/// <summary>The volume and the memory that a database needs. docs/reference/sizing.md follows these rules.</summary>
public static class StoreSizing
{
    /// <summary>The typical size of a member's write-ahead log, which consists of five segment files and the file for
    /// the next segment.</summary>
    public const long LogBytes = 384L << 20;

    /// <summary>The memory request of a member whose spec and namespace set none.</summary>
    public const long DefaultRequestMebibytes = 256;

    /// <summary>The least memory that kv-node needs under load, without its data.</summary>
    private const long BaseMebibytes = 512;

    /// <summary>Returns the default memory limit of a member with this storage quota. The quota counts twice, because
    /// the database is cached in memory, and the index of small keys can be as large as the database.</summary>
    public static long DefaultMemoryMebibytes(long quotaBytes) => BaseMebibytes + (2 * (quotaBytes >> 20));

    /// <summary>Whether this much data fits on a volume, given that the file system takes up to a tenth of the
    /// volume.</summary>
    /// <param name="volumeBytes">The size of the volume. If it is 0, the size is not known, and the data counts as
    /// fitting.</param>
    public static bool FitsVolume(long bytes, long volumeBytes) => volumeBytes == 0 || bytes <= volumeBytes / 10 * 9;

    /// <summary>Whether a database of this size can stay in the page cache, with a fifth of the member's memory left
    /// for kv-node's heap.</summary>
    /// <param name="limitBytes">The member's memory limit; 0 if it has no limit.</param>
    public static bool FitsMemory(long bytes, long limitBytes) => limitBytes == 0 || bytes <= limitBytes / 5 * 4;
}
