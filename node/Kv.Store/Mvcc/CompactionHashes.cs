namespace Kv.Store;

/// <summary>The hashes computed during recent compactions. They let members be compared when only some of them have
/// compacted. They are kept only in memory, as in etcd.</summary>
internal sealed class CompactionHashes
{
    private const int KeptMax = 10;

    private readonly Lock _lock = new();
    private readonly List<KeyValueHash> _hashes = [];

    public void Add(KeyValueHash hash)
    {
        lock (_lock)
        {
            _hashes.Add(hash);
            if (_hashes.Count > KeptMax)
                _hashes.RemoveAt(0);
        }
    }

    public KeyValueHash[] ToArray()
    {
        lock (_lock)
            return [.. _hashes];
    }

    public bool TryGet(long revision, out KeyValueHash hash)
    {
        lock (_lock)
        {
            foreach (KeyValueHash kept in _hashes)
            {
                if (kept.Revision != revision)
                    continue;
                hash = kept;
                return true;
            }
        }

        hash = default;
        return false;
    }
}
