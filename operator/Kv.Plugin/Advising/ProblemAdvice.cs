using Kv.Operator.Api;
using Kv.Operator.Problems;
using static Kv.Operator.Problems.AdviceText;

namespace Kv.Plugin.Advising;

/// <summary>The kinds of problems and notes that the plugin finds by itself, because the operator cannot know them. The
/// table under "Other problems" in docs/troubleshooting.md has a row for each.</summary>
internal static class ProblemAdvice
{
    public static ProblemKind NoStatus { get; } = new(
        nameof(NoStatus),
        Urgencies.Today,
        $"Check that the operator runs and watches this namespace.",
        Runbook("KvOperatorNotLeading"));

    public static ProblemKind StaleStatus { get; } = NoStatus with { Reason = nameof(StaleStatus) };

    public static ProblemKind PodsNotReady { get; } = new(
        nameof(PodsNotReady),
        Urgencies.Now,
        $"Check the members' pods and nodes. {NoStatus.Steps}",
        NoStatus.Reading);

    public static ProblemKind BeganEmpty { get; } = new(
        nameof(BeganEmpty),
        Urgencies.None,
        $"If this cluster should have that data, stop its clients and restore the data, which discards the writes " +
        $"since the cluster began. If it is meant to begin empty, nothing needs to be done.",
        DerivedKinds.ForeignBackups.Reading);

    public static IReadOnlyList<ProblemKind> All { get; } = [NoStatus, StaleStatus, PodsNotReady, BeganEmpty];
}
