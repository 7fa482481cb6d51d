using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Operator.Objects;

namespace Kv.Operator.Observing;

/// <summary>Reads why kv-node has ended from its termination message, which is the end of its log.</summary>
public static partial class MemberExit
{
    /// <summary>Errors that say nothing about a member's data. Besides releases before 10.4.0, they come from a process
    /// that ends without a fatal log line, because its flags are refused or its runtime fails.</summary>
    private static readonly string[] ExternalErrors =
    [
        "no space left", "disk quota exceeded", "out of memory", "OutOfMemory", "cannot allocate memory",
        "invalid configuration", "configuration is wrong", "wrong in the configuration", "permission denied",
        "is denied", "exec format error", "too many open files",
    ];

    /// <summary>Errors with which releases before 10.4.0 say that their data is damaged or missing.</summary>
    private static readonly string[] DataErrors =
        ["checksum", "is corrupt", "damaged", "data is missing", "remove this member"];

    public static ExitReason ReasonOf(V1ContainerStateTerminated? ended)
    {
        if (ended?.Reason is "OOMKilled" or "StartError" or "ContainerCannotRun")
            return ExitReason.Environment;
        if (ended?.Message is not { } message)
            return ExitReason.Other;
        if (ReasonField().Match(message) is { Success: true } field)
        {
            // An error that was passed on as text has lost its number.
            return Enum.TryParse(field.Groups[1].Value, out ExitReason stated) && stated != ExitReason.Other ? stated
                : Has(message, ExternalErrors) ? ExitReason.Environment
                : ExitReason.Other;
        }

        if (Has(message, "the repair needs room for a second database file"))
            return ExitReason.NoRoomToRepair;
        if (Has(message, ExternalErrors))
            return ExitReason.Environment;

        // The last line of a process that was killed is no verdict.
        string error = ended.ExitCode == 1 ? ContainerError.Of(message) : "";
        return Has(error, "found data inconsistency with peers") ? ExitReason.Outvoted
            : Has(error, DataErrors) ? ExitReason.DatabaseDamaged
            : ExitReason.Other;
    }

    private static bool Has(string text, params string[] phrases) =>
        phrases.Any(phrase => text.Contains(phrase, StringComparison.OrdinalIgnoreCase));

    // A key or a path in the line cannot imitate this, because its quotes are escaped.
    [GeneratedRegex("""["]exit-reason":"([A-Za-z]+)"}$""", RegexOptions.Multiline | RegexOptions.CultureInvariant)]
    private static partial Regex ReasonField();
}
