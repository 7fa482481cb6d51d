namespace Kv.Store.Leases;

/// <summary>The keys attached to a lease. There may be a million leases, most with at most one key, so a set is
/// allocated only for two or more.</summary>
internal sealed class LeaseKeys
{
    private byte[]? _only;
    private HashSet<byte[]>? _many;

    public int Count => _many?.Count ?? (_only is null ? 0 : 1);

    public void Add(byte[] key)
    {
        if (_many is not null)
        {
            _many.Add(key);
        }
        else if (_only is null)
        {
            _only = key;
        }
        else
        {
            _many = new HashSet<byte[]>(KeyEquality.Instance) { _only, key };
            _only = null;
        }
    }

    public void Remove(byte[] key)
    {
        if (_many is null)
            _only = null;
        else
            _many.Remove(key);
    }

    public byte[][] ToSortedArray()
    {
        if (_many is null)
            return _only is null ? [] : [_only];
        byte[][] sorted = [.. _many];
        Array.Sort(sorted, static (left, right) => left.AsSpan().SequenceCompareTo(right));
        return sorted;
    }
}
