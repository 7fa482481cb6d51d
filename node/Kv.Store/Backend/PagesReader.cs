using System.Buffers.Binary;
using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Reads the buckets of one commit, without later uncommitted changes. A missing bucket, as in files from
/// older versions, reads as empty.</summary>
internal sealed class PagesReader(ReadTransaction read) : IBucketReader
{
    public string Path => read.Path;

    public bool TryGet(StoreBucket bucket, ReadOnlySpan<byte> key, out byte[] value)
    {
        value = [];
        if (!read.TryOpenBucket(StoreBuckets.Name(bucket), out Bucket opened)
            || !opened.TryGet(key, out ReadOnlySpan<byte> found))
        {
            return false;
        }

        value = found.ToArray();
        return true;
    }

    public void ForEach(StoreBucket bucket, StoreVisitor visitor)
    {
        if (!read.TryOpenBucket(StoreBuckets.Name(bucket), out Bucket opened))
            return;
        Cursor cursor = opened.OpenCursor();
        for (bool isThere = cursor.SeekFirst(); isThere; isThere = cursor.Next())
            visitor(cursor.Key, cursor.Value);
    }

    /// <summary>Reads a number from the "meta" bucket. Returns 0 if it is missing, as in a new file or for the term in
    /// an etcd 3.4 file.</summary>
    /// <exception cref="Kv.Files.CorruptDataException">The value is not an 8-byte number.</exception>
    public ulong ReadNumber(ReadOnlySpan<byte> key)
    {
        if (!TryGet(StoreBucket.Meta, key, out byte[] value))
            return 0;
        return value.Length == sizeof(ulong)
            ? BinaryPrimitives.ReadUInt64BigEndian(value)
            : throw this.Damage(StoreBucket.Meta, key, $"expected an 8-byte number, found {value.Length} bytes");
    }
}
