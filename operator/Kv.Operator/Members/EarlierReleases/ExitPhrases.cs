namespace Kv.Operator.Members.EarlierReleases;

/// <summary>Guesses from phrases in a member's log why its process has exited. This is needed if the log states no exit
/// reason, as in releases before 10.4.0.</summary>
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

    /// <summary>Guesses why a member's process has exited, from phrases in its log. This is for releases that do not
    /// state the reason themselves.</summary>
    /// <param name="message">The end of the member's log.</param>
    /// <param name="error">The error with which the member's process exited by itself; empty if the process was
    /// killed.</param>
    public static ExitReason ReasonOf(string message, string error)
    {
        if (Has(message, "the repair needs room for a second database file"))
            return ExitReason.NoRoomToRepair;
        if (BlamesEnvironment(message))
            return ExitReason.Environment;

        // "Outvoted" means that the member's data differs from that of the other members.
        if (Has(error, "found data inconsistency with peers"))
            return ExitReason.Outvoted;
        return Has(error, DataErrors) ? ExitReason.DatabaseDamaged : ExitReason.Other;
    }

    /// <summary>Whether a member's log shows an error that comes from its environment, such as a full disk, and so says
    /// nothing about the member's data. The check applies to every release, because a process that rejects its flags,
    /// or whose runtime fails, also logs only such a phrase.</summary>
    public static bool BlamesEnvironment(string message) => Has(message, ExternalErrors);

    private static bool Has(string text, params string[] phrases) =>
        phrases.Any(phrase => text.Contains(phrase, StringComparison.OrdinalIgnoreCase));
}
