namespace Kv.Store;

/// <summary>What a hash of the keys is computed from. Both give the same hash unless the file is damaged.</summary>
public enum HashSource
{
    /// <summary>The checksums that the rows had when they were applied or loaded. This reads no rows.</summary>
    Memory,

    /// <summary>The rows as the file has them now, as in etcd. This reads the whole file.</summary>
    File,
}
