namespace Kv.Store;

/// <summary>The usage of the keys whose longest listed prefix is <paramref name="Prefix"/>.</summary>
public sealed record PrefixUsage(ReadOnlyMemory<byte> Prefix, KeyUsage Usage);

/// <summary>Measures prefixes in the key index, and finds the largest ones. Each step holds the index lock only
/// briefly, and the number of steps does not depend on the number of keys or prefixes. Thread-safe.</summary>
public sealed class UsageReader
{
    private const int StepsMax = 4096;

    // Limits the steps within one first-level prefix, so that a prefix with very many children leaves steps for the
    // others.
    private const int StepsInPrefixMax = 512;

    private readonly KeySpace _space;

    internal UsageReader(KeySpace space) => _space = space;

    public KeyUsage OfPrefix(ReadOnlySpan<byte> prefix) => Of(prefix, PrefixRule.EndOf(prefix));

    public KeyUsage OfKey(ReadOnlySpan<byte> key) => Of(key, [.. key, 0]);

    /// <param name="end">Exclusive. Empty for no end.</param>
    public KeyUsage Of(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        lock (_space.IndexLock)
            return _space.Index.Measure(start, end);
    }

    /// <summary>Reports the usage below <paramref name="root"/> by its largest prefixes. The row of the root itself
    /// covers all remaining keys. Rows without revisions are left out.</summary>
    /// <returns>At most <paramref name="rowsMax"/> rows, sorted by prefix.</returns>
    public IReadOnlyList<PrefixUsage> Divide(byte[] root, PrefixRule rule, int rowsMax)
    {
        var found = new SortedSet<byte[]>(Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b)));
        Walk(root, rule, found);
        Sample(root, rule, rowsMax, found);
        found.RemoveWhere(each => each.Length <= root.Length);

        // The sort is stable, so a prefix is kept whenever one below it is.
        byte[][] listed =
        [
            root,
            .. found.OrderByDescending(each => OfPrefix(each).StoredBytes).Take(rowsMax - 1).Order(found.Comparer),
        ];
        var rows = new PrefixUsage[listed.Length];
        FillRow(listed, rows, at: 0);
        return [.. rows.Where(each => each.Usage != default)];
    }

    // Visits the prefixes in order, as far as the steps allow.
    private void Walk(byte[] root, PrefixRule rule, SortedSet<byte[]> found)
    {
        Span<int> lengths = stackalloc int[PrefixRule.LevelsMax];
        (byte[] next, byte[] parent, int stepsInParent) = (root, [], 0);
        for (int step = 0; step < StepsMax && FirstFrom(next) is { } key && key.AsSpan().StartsWith(root); step++)
        {
            Span<int> levels = lengths[..rule.Split(key, lengths, out bool isComplete)];
            foreach (int length in levels)
                found.Add(key[..length]);
            int below = levels.IndexOfAnyExceptInRange(0, root.Length);
            byte[] first = below < 0 ? [] : key[..levels[below]];
            (parent, stepsInParent) = (first, first.AsSpan().SequenceEqual(parent) ? stepsInParent + 1 : 0);
            next = first.Length > 0 && stepsInParent >= StepsInPrefixMax ? PrefixRule.EndOf(first)
                : isComplete && !levels.IsEmpty ? PrefixRule.EndOf(key.AsSpan(0, levels[^1]))
                : [.. key, 0];
        }
    }

    // Finds the large prefixes that Walk missed, by sampling the keys at "count" evenly spaced byte offsets. Any prefix
    // with more than 1/count of the bytes contains a sample.
    private void Sample(byte[] root, PrefixRule rule, int count, SortedSet<byte[]> found)
    {
        Span<int> lengths = stackalloc int[PrefixRule.LevelsMax];
        (long before, long bytes) = (root.Length == 0 ? 0 : Of([], root).StoredBytes, OfPrefix(root).StoredBytes);
        for (int part = 0; part < count; part++)
        {
            byte[]? key;
            lock (_space.IndexLock)
                key = _space.Index.KeyAt(before + (bytes * part / count));
            if (key is null || !key.AsSpan().StartsWith(root))
                continue;
            foreach (int length in lengths[..rule.Split(key, lengths, out _)])
                found.Add(key[..length]);
        }
    }

    // Fills the row of listed[at] and the rows below it, and returns the position after them. It sums the gaps between
    // the child prefixes, because subtracting the children from a total would be wrong under concurrent writes.
    private int FillRow(byte[][] listed, PrefixUsage[] rows, int at)
    {
        (byte[] from, KeyUsage usage, int next) = (listed[at], default, at + 1);
        while (next < listed.Length && listed[next].AsSpan().StartsWith(listed[at]))
        {
            usage = usage.Plus(Of(from, listed[next]));
            from = PrefixRule.EndOf(listed[next]);
            next = FillRow(listed, rows, next);
        }

        rows[at] = new PrefixUsage(listed[at], usage.Plus(Of(from, PrefixRule.EndOf(listed[at]))));
        return next;
    }

    private byte[]? FirstFrom(byte[] key)
    {
        byte[]? first = null;
        var scan = new IndexScan(new KeyRange(key, KeyRange.All.End));
        lock (_space.IndexLock)
        {
            while (first is null && _space.Index.MoveNext(ref scan, out IndexLeaf leaf, out int from, out int to))
                first = from < to ? leaf.Keys.ToArray(from) : null;
        }

        scan.Dispose();
        return first;
    }
}
