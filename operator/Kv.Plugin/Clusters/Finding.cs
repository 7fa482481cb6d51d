using Kv.Plugin.Advising;

namespace Kv.Plugin.Clusters;

/// <summary>One thing that is wrong with a cluster, as <c>kubectl kv status</c> shows it.</summary>
/// <param name="IsFault">True if the problem makes the command exit with an error. Otherwise it is only a warning.
/// </param>
internal sealed record Finding(string Reason, string Message, string Advice, bool IsFault)
{
    /// <summary>The command that the user should run next, ready to paste. It is null if there is none.</summary>
    public string? Command { get; init; }

    public static Finding Serious(ProblemAdvice advice, string message) =>
        new(advice.Reason, message, advice.Steps.Plain, IsFault: true);

    public static Finding Warning(ProblemAdvice advice, string message) =>
        new(advice.Reason, message, advice.Steps.Plain, IsFault: false);
}
