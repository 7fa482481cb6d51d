namespace Kv.Operator.Backups.Restores;

/// <summary>What a restore or a promotion will do, for the person who must confirm it. That person is often tired, so
/// the text is a short list in which each line begins with a label.</summary>
/// <param name="Result">Which data the cluster will have.</param>
/// <param name="Lost">Which writes will be gone.</param>
/// <param name="Kept">What stays, and so allows a way back.</param>
internal sealed record PlanSummary(string Result, string Lost, string Kept)
{
    /// <summary>What is known about each source that a recovery could have used.</summary>
    public IReadOnlyList<string> Compared { get; init; } = [];

    /// <summary>What to consider before confirming. Null and empty elements are left out.</summary>
    public IReadOnlyList<string?> Warnings { get; init; } = [];

    /// <summary>What happens after the confirmation, and what remains to do. Null and empty elements are left out.
    /// </summary>
    public IReadOnlyList<string?> Next { get; init; } = [];

    /// <summary>Turns a plan's list into one line, for a message that tools show in a column of a table.</summary>
    public static string Flatten(string? summary) => summary?.Replace('\n', ' ') ?? "";

    public override string ToString() => string.Join(
        '\n',
        [
            .. Lines("Result", [Result]), .. Lines("Lost", [Lost]), .. Lines("Kept", [Kept]),
            .. Lines("Compared", Compared), .. Lines("Warning", Warnings), .. Lines("Next", Next),
        ]);

    private static IEnumerable<string> Lines(string label, IEnumerable<string?> texts) =>
        texts.Where(text => !string.IsNullOrWhiteSpace(text)).Select(text => $"{label}: {Flatten(text).Trim()}");
}
