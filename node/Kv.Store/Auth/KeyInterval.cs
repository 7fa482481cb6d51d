using Authpb;
using Google.Protobuf;

namespace Kv.Store;

/// <summary>The keys from <paramref name="Start"/> (inclusive) to <paramref name="End"/> (exclusive). A null end is
/// unbounded.</summary>
internal readonly record struct KeyInterval(ByteString Start, ByteString? End)
{
    /// <summary>Converts an etcd key range, in which an empty end means a single key and <c>\0</c> means unbounded.
    /// </summary>
    public static KeyInterval Of(Permission permission)
    {
        (ByteString key, ByteString end) = (permission.Key, permission.RangeEnd);
        if (end.IsEmpty)
            return new KeyInterval(key, UnsafeByteOperations.UnsafeWrap((byte[])[.. key.Span, 0]));
        return new KeyInterval(key, IsOpenEnd(end.Span) ? null : end);
    }

    /// <summary>Whether a permission's range is valid. The key must not be empty, and the end must be empty, <c>\0</c>
    /// or greater than the key.</summary>
    public static bool IsValid(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd) =>
        !key.IsEmpty && (rangeEnd.IsEmpty || IsOpenEnd(rangeEnd) || key.SequenceCompareTo(rangeEnd) < 0);

    /// <summary>Joins intervals that overlap or touch; the result is in key order.</summary>
    public static KeyInterval[] Merge(IEnumerable<KeyInterval> intervals)
    {
        var merged = new List<KeyInterval>();
        foreach (KeyInterval next in intervals.OrderBy(static each => each.Start, ByteStringOrder.Instance))
        {
            bool touches = merged.Count > 0
                && (merged[^1].End is not { } end || next.Start.Span.SequenceCompareTo(end.Span) <= 0);
            if (touches)
                merged[^1] = merged[^1] with { End = Later(merged[^1].End, next.End) };
            else
                merged.Add(next);
        }

        return [.. merged];
    }

    /// <summary>Whether this interval contains a request's range, interpreted as in <see cref="Of"/>.</summary>
    public bool Contains(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd)
    {
        if (key.SequenceCompareTo(Start.Span) < 0)
            return false;
        if (End is null)
            return true;
        if (rangeEnd.IsEmpty)
            return key.SequenceCompareTo(End.Span) < 0;
        return !IsOpenEnd(rangeEnd) && rangeEnd.SequenceCompareTo(End.Span) <= 0;
    }

    private static bool IsOpenEnd(ReadOnlySpan<byte> rangeEnd) => rangeEnd.Length == 1 && rangeEnd[0] == 0;

    private static ByteString? Later(ByteString? left, ByteString? right)
    {
        if (left is null || right is null)
            return null;
        return left.Span.SequenceCompareTo(right.Span) >= 0 ? left : right;
    }
}
