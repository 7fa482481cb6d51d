using System.CommandLine;
using System.Text;
using Kv.Backup;
using Kv.Ctl.Formats;
using Kv.Ctl.Parsing;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>Collects the changes that <c>archive history</c> or <c>archive lost-writes</c> lists, and prints them.
/// Notes about what the list lacks go to the standard error.</summary>
internal sealed class ChangeReport(KeyHistory history, TextWriter error)
{
    private const int ChangesMax = 100_000;

    private static readonly Column[] Columns =
    [
        new("time", "Time", "time"), new("timeline", "Timeline", "timeline"),
        new("revision", "Revision", "revision"), new("user", "User", "user"),
        new("operation", "Operation", "operation"), new("key", "Key", "key"),
        new("value bytes", "Value bytes", "valueBytes"), new("state before", "State before", "revisionBefore"),
    ];

    private static readonly Column[] ValueColumns =
    [
        new("key in base64", "Key in base64", "keyBase64"), new("value in base64", "Value in base64", "valueBase64"),
        new("lease", "Lease", "lease"),
    ];

    /// <summary>Whether the search has met no damage.</summary>
    public bool IsSound { get; private set; } = true;

    public static Option<string?> CreateLimit() =>
        new("--limit") { Description = "list the newest so many; default: 1000" };

    public static int ReadLimit(ParseResult parsed, Option<string?> limit) =>
        (int)(TargetOptions.ReadNumber(parsed, limit, ChangesMax) ?? 1000);

    /// <param name="damage">Why changes may be missing; null if there is no such reason.</param>
    public async Task NoteAsync(string? damage)
    {
        if (damage is null)
            return;
        await error.WriteLineAsync($"Warning: {damage}.");
        IsSound = false;
    }

    /// <param name="since">In Unix milliseconds.</param>
    public async Task SearchAsync(TimelineWindow window, long since, Replay replay, CancellationToken token)
    {
        await error.WriteLineAsync($"The {window}.", CancellationToken.None);
        foreach (string skipped in await history.AddAsync(window, since, replay, token))
            await error.WriteLineAsync(skipped, CancellationToken.None);
        IsSound &= !history.HasMetDamage && window.Damage is null;
    }

    /// <summary>Prints the list, and then fails if it may be incomplete.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> PrintAsync(Func<ResultTable, int> print)
    {
        if (history is { Changes.Count: 0, MissingKey: { } unread })
            throw unread; // An empty list would say that nothing has changed.
        if (history.Omitted > 0)
            await error.WriteLineAsync($"{history.Omitted} earlier changes are not listed. Raise --limit to see them.");
        int exit = print(new ResultTable(
            history.KeepsValues ? [.. Columns, .. ValueColumns] : Columns,
            [.. history.Changes.Select(RowOf)],
            IsList: true));
        if (history.MissingKey is { } missing)
            throw missing;
        return IsSound ? exit : throw new CommandFailedException("the archive is damaged, so changes may be missing");
    }

    private static string WordOf(KeyOperation operation) => operation switch
    {
        KeyOperation.Create => "create",
        KeyOperation.Update => "update",
        KeyOperation.Delete => "delete",
        KeyOperation.LeaseRevoked => "lease-revoked",
        _ => "lease-expired",
    };

    // The default format separates its columns with a comma and a space.
    private static Cell NameCell(ReadOnlySpan<byte> name)
    {
        string text = GoString.Escape(name);
        return new Cell(text, text.Replace(", ", @"\x2c ", StringComparison.Ordinal));
    }

    private Cell[] RowOf(KeyChange change)
    {
        Cell[] row =
        [
            new(ArchiveTime.ToText(change.Time)), new(change.Timeline), new(change.Revision),
            change.User is "" ? new("", "-") : NameCell(Encoding.UTF8.GetBytes(change.User)),
            new(WordOf(change.Operation)), NameCell(change.Key.Span), new(change.ValueBytes),
            new(change.Revision - 1, $"--timeline={change.Timeline} --to-revision={change.Revision - 1}"),
        ];
        if (!history.KeepsValues)
            return row;
        string lease = change.Stored is { Lease: not 0 and var id } ? $"{id:x}" : "";
        return [.. row, new(change.Key.ToBase64()), new(change.Stored?.Value.ToBase64() ?? ""), new(lease)];
    }
}
