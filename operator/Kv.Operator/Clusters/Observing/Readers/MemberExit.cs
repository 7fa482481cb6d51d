using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Operator.Members.EarlierReleases;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Finds out why kv-node has exited, from the container's termination message, which holds the end of
/// kv-node's log.</summary>
public static partial class MemberExit
{
    /// <summary>Classifies why a member's container has exited, so that the planner can tell damaged data from a
    /// problem of the environment, such as too little memory.</summary>
    /// <param name="ended">The container's last termination; null if the container has never exited.</param>
    public static ExitReason ReasonOf(V1ContainerStateTerminated? ended)
    {
        if (ended?.Reason is "OOMKilled" or "StartError" or "ContainerCannotRun")
            return ExitReason.Environment;
        if (ended?.Message is not { } message)
            return ExitReason.Other;
        if (ReasonField().Match(message) is not { Success: true } field)
        {
            // The log states no reason, as with earlier releases, so the reason is guessed from known phrases. The last
            // line counts as the error only after exit code 1, because the last line of a process that was killed is an
            // ordinary log line.
            return ExitPhrases.ReasonOf(message, ended.ExitCode == 1 ? ContainerError.Of(message) : "");
        }

        if (Enum.TryParse(field.Groups[1].Value, out ExitReason stated) && stated != ExitReason.Other)
            return stated;

        // kv-node states no specific reason for an error of the operating system that has reached it only as text,
        // without its error number. Such an error is recognized by its wording.
        return ExitPhrases.BlamesEnvironment(message) ? ExitReason.Environment : ExitReason.Other;
    }

    // This pattern matches the field exit-reason at the end of a JSON log line. A key or a path that the line quotes
    // cannot imitate the field, because JSON escapes the quotes inside a value.
    [GeneratedRegex("""["]exit-reason":"([A-Za-z]+)"}$""", RegexOptions.Multiline | RegexOptions.CultureInvariant)]
    private static partial Regex ReasonField();
}
