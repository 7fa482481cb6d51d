using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Operator.Members.EarlierReleases;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Reads why kv-node has ended from its termination message, which is the end of its log.</summary>
public static partial class MemberExit
{
    public static ExitReason ReasonOf(V1ContainerStateTerminated? ended)
    {
        if (ended?.Reason is "OOMKilled" or "StartError" or "ContainerCannotRun")
            return ExitReason.Environment;
        if (ended?.Message is not { } message)
            return ExitReason.Other;
        if (ReasonField().Match(message) is not { Success: true } field)
        {
            // The last line of a process that was killed is no verdict.
            return ExitPhrases.ReasonOf(message, ended.ExitCode == 1 ? ContainerError.Of(message) : "");
        }

        if (Enum.TryParse(field.Groups[1].Value, out ExitReason stated) && stated != ExitReason.Other)
            return stated;

        // An error that was passed on as text has lost its number.
        return ExitPhrases.BlamesEnvironment(message) ? ExitReason.Environment : ExitReason.Other;
    }

    // A key or a path in the line cannot imitate this, because its quotes are escaped.
    [GeneratedRegex("""["]exit-reason":"([A-Za-z]+)"}$""", RegexOptions.Multiline | RegexOptions.CultureInvariant)]
    private static partial Regex ReasonField();
}
