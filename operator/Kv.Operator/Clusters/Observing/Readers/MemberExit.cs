using System.Text.RegularExpressions;
using k8s.Models;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Finds out why kv-node has exited, from the container's termination message, which holds the end of
/// kv-node's log.</summary>
public static partial class MemberExit
{
    /// <summary>The errors that come from a member's environment, and so say nothing about its data.</summary>
    private static readonly string[] ExternalErrors =
    [
        "no space left", "disk quota exceeded", "out of memory", "OutOfMemory", "cannot allocate memory",
        "invalid configuration", "configuration is wrong", "wrong in the configuration", "permission denied",
        "is denied", "exec format error", "too many open files",
    ];

    /// <summary>Classifies why a member's container has exited, so that the planner can tell damaged data from a
    /// problem of the environment, such as too little memory.</summary>
    /// <param name="ended">The container's last termination; null if the container has never exited.</param>
    public static ExitReason ReasonOf(V1ContainerStateTerminated? ended)
    {
        if (ended?.Reason is "OOMKilled" or "StartError" or "ContainerCannotRun")
            return ExitReason.Environment;
        if (ended?.Message is not { } message)
            return ExitReason.Other;
        Match field = ReasonField().Match(message);
        if (field.Success && Enum.TryParse(field.Groups[1].Value, out ExitReason stated) && stated != ExitReason.Other)
            return stated;

        // kv-node states no specific reason if it rejects its flags, if its runtime fails, or if an error of the
        // operating system has reached it only as text. Such an error is recognized by its wording.
        bool isExternal = ExternalErrors.Any(phrase => message.Contains(phrase, StringComparison.OrdinalIgnoreCase));
        return isExternal ? ExitReason.Environment : ExitReason.Other;
    }

    // This pattern matches the field exit-reason at the end of a JSON log line. A key or a path that the line quotes
    // cannot imitate the field, because JSON escapes the quotes inside a value.
    [GeneratedRegex("""["]exit-reason":"([A-Za-z]+)"}$""", RegexOptions.Multiline | RegexOptions.CultureInvariant)]
    private static partial Regex ReasonField();
}
