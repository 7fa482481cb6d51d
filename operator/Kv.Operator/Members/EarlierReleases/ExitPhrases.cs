namespace Kv.Operator.Members.EarlierReleases;

/// <summary>Guesses why a member has ended if its log states no reason, as in releases before 10.4.0.</summary>
internal static class ExitPhrases
{
    private static readonly string[] ExternalErrors =
    [
        "no space left", "disk quota exceeded", "out of memory", "OutOfMemory", "cannot allocate memory",
        "invalid configuration", "configuration is wrong", "wrong in the configuration", "permission denied",
        "is denied", "exec format error", "too many open files",
    ];

    private static readonly string[] DataErrors =
        ["checksum", "is corrupt", "damaged", "data is missing", "remove this member"];

    /// <param name="message">The end of the member's log.</param>
    /// <param name="error">The error with which it has exited by itself; empty if it was killed.</param>
    public static ExitReason ReasonOf(string message, string error)
    {
        if (Has(message, "the repair needs room for a second database file"))
            return ExitReason.NoRoomToRepair;
        if (BlamesEnvironment(message))
            return ExitReason.Environment;
        if (Has(error, "found data inconsistency with peers"))
            return ExitReason.Outvoted;
        return Has(error, DataErrors) ? ExitReason.DatabaseDamaged : ExitReason.Other;
    }

    /// <summary>Whether the log has an error that says nothing about the member's data. In every release, these also
    /// come from a process whose flags are refused, or whose runtime fails.</summary>
    public static bool BlamesEnvironment(string message) => Has(message, ExternalErrors);

    private static bool Has(string text, params string[] phrases) =>
        phrases.Any(phrase => text.Contains(phrase, StringComparison.OrdinalIgnoreCase));
}
