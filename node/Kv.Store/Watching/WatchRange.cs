namespace Kv.Store.Watching;

/// <summary>The keys that a watcher covers, in etcd's notation: an empty <paramref name="RangeEnd"/> means a single
/// key, and <c>\0</c> means unbounded. An empty <paramref name="Key"/> has been normalized to <c>\0</c>. Permission
/// checks must use this range, not the one in the request.</summary>
public readonly record struct WatchRange(byte[] Key, byte[] RangeEnd)
{
    private static readonly byte[] FirstKey = [0];

    public bool IsSingleKey => RangeEnd.Length == 0;

    /// <summary>Whether the range includes all keys from <see cref="Key"/> on.</summary>
    public bool IsOpenEnded => RangeEnd is [0];

    /// <summary>Whether the range cannot contain any key. Such a watch is rejected.</summary>
    public bool IsEmpty => !IsSingleKey && !IsOpenEnded && Key.AsSpan().SequenceCompareTo(RangeEnd) >= 0;

    public bool Contains(ReadOnlySpan<byte> key) => IsSingleKey
        ? key.SequenceEqual(Key)
        : key.SequenceCompareTo(Key) >= 0 && (IsOpenEnded || key.SequenceCompareTo(RangeEnd) < 0);

    public static WatchRange Of(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd) =>
        new(key.IsEmpty ? FirstKey : key.ToArray(), rangeEnd.ToArray());
}
