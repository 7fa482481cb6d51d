namespace Kv.Interop.Tests.Differential;

/// <summary>Keeps the last faults and operations for the message of a failure, and counts what a run has covered.
/// </summary>
internal sealed class Journal
{
    private const int EntriesMax = 15;

    private readonly Queue<string> _faults = new();
    private readonly Queue<(Exchange Exchange, Server Member)> _operations = new();
    private readonly SortedDictionary<string, long> _counts = [with(StringComparer.Ordinal)];

    public string Counts => string.Join('\n', _counts.Select(each => $"{each.Value,10} {each.Key}"));

    public void Count(string what, long count = 1) => _counts[what] = _counts.GetValueOrDefault(what) + count;

    public void AddFault(string text) => Keep(_faults, text);

    public void AddOperation(Exchange exchange, Server member)
    {
        Keep(_operations, (exchange, member));
        Count("operations");
        Count($"{exchange.Request.Descriptor.Name}: {(exchange.Expected.Succeeded ? "OK" : exchange.Expected.Detail)}");
    }

    public override string ToString()
    {
        IEnumerable<string> operations =
            _operations.Select(each => Difference.Excerpt($"to {each.Member.Settings.Name} {each.Exchange}"));
        return string.Join('\n', ["The last faults:", .. _faults, "", "The last operations:", .. operations]);
    }

    private static void Keep<T>(Queue<T> entries, T entry)
    {
        if (entries.Count == EntriesMax)
            entries.Dequeue();
        entries.Enqueue(entry);
    }
}
