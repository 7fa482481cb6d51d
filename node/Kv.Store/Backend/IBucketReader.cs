namespace Kv.Store;

/// <summary>Read access to the buckets of the live store, a received store or an outgoing snapshot.</summary>
internal interface IBucketReader
{
    /// <summary>The path of the database file.</summary>
    string Path { get; }

    bool TryGet(StoreBucket bucket, ReadOnlySpan<byte> key, out byte[] value);

    /// <summary>Visits all pairs of a bucket in the order of keys.</summary>
    void ForEach(StoreBucket bucket, StoreVisitor visitor);
}
