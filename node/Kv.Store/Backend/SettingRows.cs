using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Writes the rows outside the "key" bucket, and remembers their checksums. The member works from what it
/// loaded at its start, so damage to such a row ends when the row is replaced or deleted. Leases are not remembered,
/// because there can be millions.</summary>
internal sealed class SettingRows
{
    private readonly Dictionary<StoreBucket, Dictionary<byte[], uint>> _checksums = [];

    public SettingRows(PageFile pages)
    {
        using ReadTransaction read = pages.BeginRead();
        foreach (StoreBucket bucket in StoreBuckets.All.Except([StoreBucket.Key, StoreBucket.Lease]))
        {
            Dictionary<byte[], uint> rows = _checksums[bucket] = new(KeyEquality.Instance);
            new PagesReader(read).ForEach(bucket, (key, value) => rows[key.ToArray()] = TermOf(bucket, key, value));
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
        if (!_checksums.TryGetValue(bucket, out Dictionary<byte[], uint>? known))
            return;

        var checksums = known.GetAlternateLookup<ReadOnlySpan<byte>>();
        if (checksums.TryGetValue(key, out uint written))
            write.CorrectRowSum(found: unchecked(write.RemovedRowSum - before), written);
        if (isDelete)
            checksums.Remove(key);
        else
            checksums[key] = TermOf(bucket, key, value);
    }

    private static uint TermOf(StoreBucket bucket, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        RowChecksum.TermOf(RowChecksum.SeedOf(StoreBuckets.Name(bucket)), key, value, isBucket: false);
}
