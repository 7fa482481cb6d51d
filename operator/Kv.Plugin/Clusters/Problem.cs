using Kv.Operator.Problems;

namespace Kv.Plugin.Clusters;

/// <summary>One thing that is wrong with a cluster, or a note on it, as <c>kubectl kv status</c> shows it.</summary>
/// <param name="Urgency">How soon a person must act: Now, Today or Soon. It is None for a note.</param>
internal sealed record Problem(string Reason, string Message, string Advice, string Urgency)
{
    /// <summary>The command that the user should run next, ready to paste. It is null if there is none.</summary>
    public string? Command { get; init; }

    /// <summary>Makes a problem or a note that the plugin has found by itself.</summary>
    public static Problem Warning(ProblemKind kind, string message) => From(kind.With(message));

    public static Problem From(ListedProblem listed) =>
        new(listed.Reason, listed.Message, listed.Advice, listed.Urgency);
}
