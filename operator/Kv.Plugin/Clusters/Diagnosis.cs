using Kv.Operator.Api;
using Kv.Operator.Problems;
using Kv.Plugin.Advising;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Clusters;

/// <summary>Lists what is wrong with a cluster: the entries of status.problems, and what the operator cannot know,
/// which is that its status is missing or out of date. Each problem gets a command for the user's context.</summary>
internal static class Diagnosis
{
    /// <summary>A status that is older than this counts as stale, because a running operator renews each status every
    /// five minutes.</summary>
    private static readonly TimeSpan StatusAgeMax = TimeSpan.FromMinutes(6);

    /// <summary>Lists each of the cluster's problems once, the worst first.</summary>
    public static IReadOnlyList<Problem> Of(ClusterView cluster, MemberPods pods, DateTimeOffset now) =>
    [
        .. OfOutdatedStatus(cluster, pods, now).Concat(OfOperator(cluster))
            .OrderBy(each => ProblemList.RankOf(each.Urgency))
            .Select(each => ForUser(each, cluster)),
    ];

    /// <summary>Lists what is worth showing although no person has to act, such as an open port.</summary>
    public static IEnumerable<Problem> NotesOn(ClusterView cluster) => ProblemList.NotesOn(ClusterFacts.Of(cluster))
        .Where(note => note.Reason != DerivedKinds.ForeignBackups.Reason || MayWantForeignBackups(cluster))
        .Select(note => ForUser(Problem.From(note), cluster));

    /// <summary>Whether the problem means that the cluster's status no longer describes the cluster.</summary>
    public static bool ShowsOutdatedStatus(Problem problem) =>
        problem.Reason == ProblemAdvice.StaleStatus.Reason || problem.Reason == ProblemAdvice.PodsNotReady.Reason;

    private static IEnumerable<Problem> OfOutdatedStatus(ClusterView cluster, MemberPods pods, DateTimeOffset now)
    {
        string[] unready = [.. cluster.Members.Where(pods.Contradicts).Select(each => each.Text(MemberField.Name))];
        if (unready.Length > 0)
        {
            bool hasQuorum = pods.ReadyCount * 2 > cluster.Members.Length;
            ListedProblem problem = ProblemAdvice.PodsNotReady.With(
                $"The status is out of date. These members have no ready pod: {string.Join(", ", unready)}.");
            yield return Problem.From(hasQuorum ? problem with { Urgency = Urgencies.Today } : problem);
        }

        // The API server fills in the defaults of a status, so even a new cluster has a status. Only the operator
        // writes a phase.
        if (cluster.Status.At(StatusField.Phase) is null)
            yield return Problem.From(ProblemAdvice.NoStatus.With("The operator has not seen this cluster yet."));

        TimeSpan? age = now - cluster.Status.Time(StatusField.ObservedAt);
        if (age > StatusAgeMax)
            yield return Problem.From(ProblemAdvice.StaleStatus.With($"This status is {Screen.Age(age)} old."));
    }

    /// <summary>An operator of an earlier release lists only the members' problems, without an urgency. The plugin
    /// then derives the list as the present operator would. It does the same for an empty list, which either operator
    /// may have written, because status.attention outlasts a downgrade.</summary>
    private static IEnumerable<Problem> OfOperator(ClusterView cluster)
    {
        ListedProblem[] listed = ClusterFacts.ListedIn(cluster);
        bool isComplete = listed is [{ Urgency.Length: > 0 }, ..];
        return (isComplete ? listed : ProblemList.Of(ClusterFacts.Of(cluster))).Select(Problem.From);
    }

    private static Problem ForUser(Problem problem, ClusterView cluster) =>
        problem with { Command = NextCommands.For(problem, cluster) };

    /// <summary>Whether another cluster's snapshots deserve a note. They do not if the status shows the note of
    /// <see cref="EarlierLife"/> instead, or if this cluster has since been restored, promoted or replaced.</summary>
    private static bool MayWantForeignBackups(ClusterView cluster)
    {
        bool hasMovedOn = cluster.IsOutOfService || cluster.Status.At(StatusField.LastRecoveryNumber) is not null;
        return !hasMovedOn && EarlierLife.Of(cluster) is null;
    }
}
