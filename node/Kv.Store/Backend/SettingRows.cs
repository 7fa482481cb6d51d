using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Writes the rows outside the "key" bucket, and remembers them. The member works from what it loaded at its
/// start, so damage to such a row ends when the row is replaced, deleted or restored. Leases have only their checksum
/// remembered, because there can be millions.</summary>
internal sealed class SettingRows
{
    private readonly Dictionary<StoreBucket, Dictionary<byte[], byte[]>> _rows = [];
    private readonly PageFile _pages;

    // The leases' share of the file's checksum.
    private uint _leaseSum;

    public SettingRows(PageFile pages)
    {
        _pages = pages;
        using ReadTransaction read = pages.BeginRead();
        var reader = new PagesReader(read);
        _leaseSum = SumOf(reader, StoreBucket.Lease);
        foreach (StoreBucket bucket in StoreBuckets.All.Except([StoreBucket.Key, StoreBucket.Lease]))
        {
            Dictionary<byte[], byte[]> rows = _rows[bucket] = [with(KeyEquality.Instance)];
            reader.ForEach(bucket, (key, value) => rows[key.ToArray()] = value.ToArray());
        }
    }

    public void Write(
        WriteTransaction write, StoreBucket bucket, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isDelete)
    {
        WriteBucket rows = write.CreateBucketIfMissing(StoreBuckets.Name(bucket));
        uint before = write.RemovedRowSum;
        if (isDelete)
            rows.Delete(key);
        else
            rows.Put(key, value);
        uint found = unchecked(write.RemovedRowSum - before);
        if (bucket == StoreBucket.Lease)
        {
            _leaseSum = unchecked(_leaseSum - found + (isDelete ? 0 : TermOf(bucket, key, value)));
            return;
        }

        var known = _rows[bucket].GetAlternateLookup<ReadOnlySpan<byte>>();
        if (known.TryGetValue(key, out byte[]? written))
            write.CorrectRowSum(found, TermOf(bucket, key, written));
        if (isDelete)
            known.Remove(key);
        else
            known[key] = value.ToArray();
    }

    /// <summary>Writes each damaged bucket again. Call it first in a transaction that then puts every lease.</summary>
    public void Restore(WriteTransaction write)
    {
        using ReadTransaction read = _pages.BeginRead();
        var reader = new PagesReader(read);
        if (EmptyIfDamaged(write, reader, StoreBucket.Lease, _leaseSum) is not null)
            _leaseSum = 0;
        foreach ((StoreBucket bucket, Dictionary<byte[], byte[]> known) in _rows)
        {
            uint written = 0;
            foreach ((byte[] key, byte[] value) in known)
                written = unchecked(written + TermOf(bucket, key, value));
            if (EmptyIfDamaged(write, reader, bucket, written) is not { } rows)
                continue;
            foreach ((byte[] key, byte[] value) in known)
                rows.Put(key, value);
        }
    }

    private static WriteBucket? EmptyIfDamaged(
        WriteTransaction write, PagesReader reader, StoreBucket bucket, uint written)
    {
        if (SumOf(reader, bucket) == written || !write.TryOpenBucket(StoreBuckets.Name(bucket), out WriteBucket? rows))
            return null;

        // A row that the search misses is not part of the correction, so the file still fails its checksum.
        uint before = write.RemovedRowSum;
        reader.ForEach(bucket, (key, _) => rows.Delete(key));
        write.CorrectRowSum(found: unchecked(write.RemovedRowSum - before), written);
        return rows;
    }

    private static uint SumOf(PagesReader reader, StoreBucket bucket)
    {
        uint sum = 0;
        reader.ForEach(bucket, (key, value) => sum = unchecked(sum + TermOf(bucket, key, value)));
        return sum;
    }

    private static uint TermOf(StoreBucket bucket, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        RowChecksum.TermOf(RowChecksum.SeedOf(StoreBuckets.Name(bucket)), key, value, isBucket: false);
}
