using Kv.Operator.Api;

namespace Kv.Operator.Problems;

/// <summary>A reason that the condition Degraded never names, with its urgency and with what a user should do. The
/// table under "Other problems" in docs/troubleshooting.md has a row for each kind.</summary>
/// <param name="Urgency">One of <see cref="Urgencies"/>. A kind with the urgency None is only a note.</param>
/// <param name="Reading">The links to further reading, which only the manual shows.</param>
internal sealed record ProblemKind(string Reason, string Urgency, AdviceText Steps, AdviceText Reading)
{
    public ListedProblem With(string message) => new(Reason, message, Urgency, Steps.Plain);
}

/// <summary>An entry of status.problems, or a note.</summary>
internal sealed record ListedProblem(string Reason, string Message, string Urgency = "", string Advice = "");
