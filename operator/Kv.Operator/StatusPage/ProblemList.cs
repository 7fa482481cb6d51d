using Kv.Operator.Api;

namespace Kv.Operator.StatusPage;

/// <summary>Renders a cluster's status.problems, each with its urgency and its advice.</summary>
internal static class ProblemList
{
    public static Markup Write(IList<KvProblem>? problems) => problems is { Count: > 0 }
        ? Markup.Of($"""<ul class="problems" aria-label="Problems">{problems.Select(Item)}</ul>""")
        : Markup.Empty;

    /// <summary>The reason is shown verbatim, so that users can look it up in docs/troubleshooting.md.</summary>
    private static Markup Item(KvProblem problem)
    {
        ClusterState urgency = ClusterStates.UrgencyOf(problem);
        Markup advice = string.IsNullOrEmpty(problem.Advice)
            ? Markup.Empty
            : Markup.Of($"""<p class="advice"><strong>What to do:</strong> {problem.Advice}</p>""");
        return Markup.Of(
            $"""
            <li class="problem {ClusterStates.LookOf(urgency)}"><p><strong>{ClusterStates.TextOf(urgency)}:</strong>
            {problem.Message} (<code>{problem.Reason}</code>)</p>{advice}</li>

            """);
    }
}
