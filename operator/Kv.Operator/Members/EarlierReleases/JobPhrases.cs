using System.Text.RegularExpressions;

namespace Kv.Operator.Members.EarlierReleases;

/// <summary>Stands in for the command <c>snapshot verify</c> and for the reasons in a Job's result, which releases
/// before 10.5.0 lack.</summary>
internal static partial class JobPhrases
{
    private const string NoEndpoints = "--endpoints=,";

    /// <summary>A repeated <c>snapshot take</c> verifies the file that it finds. Without endpoints, it cannot take a
    /// new one.</summary>
    public static string[] VerifyCommand(string url) => ["snapshot", "take", NoEndpoints, $"--to={url}"];

    /// <param name="arguments">The command that has failed.</param>
    public static JobFailure ReasonOf(string error, IList<string> arguments)
    {
        if (OwnerIn(error) is not null)
            return JobFailure.OtherOwner;
        if (error.Contains("has no owner label", StringComparison.Ordinal))
            return JobFailure.NoOwner;

        // It looks for members only if there is no file.
        bool soughtMembers = error.Contains("no member responded", StringComparison.Ordinal);
        return soughtMembers && arguments.Contains(NoEndpoints) ? JobFailure.FileMissing : JobFailure.Other;
    }

    /// <returns>Null if the error is not about another owner's file.</returns>
    public static string? OwnerIn(string error) =>
        ForeignOwner().Match(error) is { Success: true } match ? match.Groups[1].Value : null;

    [GeneratedRegex("already exists and belongs to ([A-Za-z0-9-]{1,64}),", RegexOptions.CultureInvariant)]
    private static partial Regex ForeignOwner();
}
