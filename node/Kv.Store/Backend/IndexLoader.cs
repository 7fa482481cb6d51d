using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Builds the key index from the rows of the "key" bucket. It stops at an invalid row, but reports that only
/// in <see cref="Finish"/>, because the file's checksum must be compared first: its finding decides on a repair.
/// </summary>
internal sealed class IndexLoader : IRowLoader
{
    private readonly KeyIndex _index = new();
    private Revision? _last;
    private (byte[] Key, string Finding)? _damage;

    public ReadOnlySpan<byte> Bucket => StoreBuckets.Name(StoreBucket.Key);

    public long LastRevision => _last?.Main ?? 0;

    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, uint term)
    {
        if (_damage is null && AddOrReject(key, value, term) is { } finding)
            _damage = (key.ToArray(), finding);
    }

    /// <exception cref="Files.CorruptDataException">A row was invalid.</exception>
    public KeyIndex Finish(StoreView view) =>
        _damage is { } damage ? throw view.Damage(damage.Key, damage.Finding) : _index;

    private string? AddOrReject(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, uint term)
    {
        if (!Revision.TryDecode(key, out Revision revision, out bool isDelete))
            return "the key is not a valid revision";
        if (revision <= _last || revision.Sub > int.MaxValue)
            return "the revision is out of order";
        _last = revision;
        if (!KeyValueView.TryRead(value, out KeyValueView row) || row.Version < 0)
            return "the value is not a valid KeyValue";

        var id = new RowId(revision.Main, (int)revision.Sub, term);
        if (isDelete)
            _index.Delete(row.Key, id);
        else
            _index.Put(row.Key, new KeyState(id, row.Created, row.Version), row.Value.Length, row.Lease);
        return null;
    }
}
