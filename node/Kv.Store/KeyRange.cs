namespace Kv.Store;

/// <summary>A key range in etcd's notation. An empty end means a single key, and "\0" means all keys from the start on.
/// Any other end is exclusive; if it is not after the start, the range is valid but empty.</summary>
public readonly ref struct KeyRange(ReadOnlySpan<byte> key, ReadOnlySpan<byte> end)
{
    public ReadOnlySpan<byte> Key { get; } = key;

    public ReadOnlySpan<byte> End { get; } = end;

    /// <summary>All keys, including the empty key, which requests cannot use.</summary>
    public static KeyRange All => new([], "\0"u8);

    public bool IsSingle => End.IsEmpty;

    public bool IsOpenEnded => End is [0];

    public bool IsEmpty => !IsSingle && !IsOpenEnded && End.SequenceCompareTo(Key) <= 0;

    public bool Contains(ReadOnlySpan<byte> key)
    {
        if (IsSingle)
            return key.SequenceEqual(Key);
        return key.SequenceCompareTo(Key) >= 0 && (IsOpenEnded || key.SequenceCompareTo(End) < 0);
    }
}
