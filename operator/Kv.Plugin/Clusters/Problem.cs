using Kv.Plugin.Advising;

namespace Kv.Plugin.Clusters;

/// <summary>One thing that is wrong with a cluster, as <c>kubectl kv status</c> shows it.</summary>
/// <param name="IsSerious">True if the problem makes the command exit with an error. Otherwise it is only a warning.
/// </param>
internal sealed record Problem(string Reason, string Message, string Advice, bool IsSerious)
{
    /// <summary>The command that the user should run next, ready to paste. It is null if there is none.</summary>
    public string? Command { get; init; }

    public static Problem Serious(ProblemAdvice advice, string message) =>
        new(advice.Reason, message, advice.Steps.Plain, IsSerious: true);

    public static Problem Warning(ProblemAdvice advice, string message) =>
        new(advice.Reason, message, advice.Steps.Plain, IsSerious: false);
}
