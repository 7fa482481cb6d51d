using System.Runtime.CompilerServices;

namespace Kv.Store;

/// <summary>Counts puts and deletions by prefix. A write counts for the longest tracked prefix of its key. Until
/// <see cref="Follow"/> sets the prefixes, nothing is counted. Only the apply thread counts; any thread may call
/// <see cref="Follow"/>.</summary>
public sealed class PrefixWrites
{
    private volatile Table? _table;

    /// <summary>Replaces the tracked prefixes, and returns their counts. A new prefix starts at zero. The empty prefix
    /// counts the writes that match no other prefix.</summary>
    public long[] Follow(PrefixRule rule, IReadOnlyList<byte[]> prefixes)
    {
        Dictionary<byte[], StrongBox<long>>? before = _table?.Counts.Dictionary;
        var counts = prefixes.ToDictionary(
            each => each, each => before?.GetValueOrDefault(each) ?? new StrongBox<long>(), KeyEquality.Instance);
        _table = new Table(rule, counts.GetAlternateLookup<ReadOnlySpan<byte>>());
        return [.. prefixes.Select(each => Volatile.Read(ref counts[each].Value))];
    }

    internal void Count(ReadOnlySpan<byte> key)
    {
        if (_table is not { } table)
            return;
        Span<int> lengths = stackalloc int[PrefixRule.LevelsMax];
        for (int level = table.Rule.Split(key, lengths, out _); level >= 0; level--)
        {
            if (table.Counts.TryGetValue(key[..(level == 0 ? 0 : lengths[level - 1])], out StrongBox<long>? count))
            {
                count.Value++;
                return;
            }
        }
    }

    private sealed record Table(
        PrefixRule Rule, Dictionary<byte[], StrongBox<long>>.AlternateLookup<ReadOnlySpan<byte>> Counts);
}
