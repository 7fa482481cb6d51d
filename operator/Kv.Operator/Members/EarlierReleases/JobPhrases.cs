using System.Text.RegularExpressions;

namespace Kv.Operator.Members.EarlierReleases;

/// <summary>Supports Jobs that run a kv-node release before 10.5.0. Those releases have no command <c>snapshot
/// verify</c>, and their results state no reason for a failure, so this class uses another command and reads the reason
/// from the error's text.</summary>
internal static partial class JobPhrases
{
    private const string NoEndpoints = "--endpoints=,";

    /// <summary>Returns the arguments that make an earlier release verify a stored snapshot. <c>snapshot take</c>
    /// verifies the file if it already exists at the destination. The command gets no endpoints, so that it cannot take
    /// a new snapshot if the file is missing.</summary>
    public static string[] VerifyCommand(string url) => ["snapshot", "take", NoEndpoints, $"--to={url}"];

    /// <summary>Derives the reason for a Job's failure from the text of its error. This is for Jobs that run a kv-node
    /// release before 10.5.0, whose result states no reason.</summary>
    /// <param name="arguments">The arguments of the kv-node command that has failed.</param>
    public static JobFailure ReasonOf(string error, IList<string> arguments)
    {
        // A small "label" file beside each backup names the backup's owner. These two errors mean that the label names
        // another owner, or is missing.
        if (OwnerIn(error) is not null)
            return JobFailure.OtherOwner;
        if (error.Contains("has no owner label", StringComparison.Ordinal))
            return JobFailure.NoOwner;

        // "snapshot take" contacts members only if the file does not exist. So if a verification, which has no
        // endpoints, reports that no member responded, the file is missing.
        bool soughtMembers = error.Contains("no member responded", StringComparison.Ordinal);
        return soughtMembers && arguments.Contains(NoEndpoints) ? JobFailure.FileMissing : JobFailure.Other;
    }

    /// <summary>Returns the owner ID named in a snapshot Job's error which says that the snapshot file already exists
    /// and belongs to another owner. Returns null for any other error.</summary>
    public static string? OwnerIn(string error) =>
        ForeignOwner().Match(error) is { Success: true } match ? match.Groups[1].Value : null;

    [GeneratedRegex("already exists and belongs to ([A-Za-z0-9-]{1,64}),", RegexOptions.CultureInvariant)]
    private static partial Regex ForeignOwner();
}
