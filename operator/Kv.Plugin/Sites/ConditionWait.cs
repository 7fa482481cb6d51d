using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Advising;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>Waits for a cluster's conditions to become true, and gives up once further waiting is unlikely to
/// help.</summary>
internal static class ConditionWait
{
    private const string NoStatus = nameof(ProblemAdvice.NoStatus);

    /// <summary>How long the source's archiver may fail to run. The source has been serving, so its archiver is not
    /// waiting for a first image or node, as the pods of a new standby may be.</summary>
    private static readonly TimeSpan ArchiverDownMax = TimeSpan.FromSeconds(5);

    /// <summary>Waits for the source's archive. Returns null once the archive is ready, and otherwise the condition
    /// that says why the archive is not ready.</summary>
    public static Task<JsonNode?> ForArchiveAsync(ClusterChange source) => RunAsync(
        source,
        cluster => FirstUnmet(cluster, ConditionTypes.ArchiveReady),
        reason => reason == Reasons.PodNotRunning ? ArchiverDownMax : PatienceFor(reason));

    /// <summary>Waits until a standby has data of the given source and timeline. Returns null once it has, and
    /// otherwise the condition that says why not.</summary>
    /// <param name="endsOnRefusal">Whether the wait ends as soon as the standby refuses the timeline. Otherwise such a
    /// reason may still be the one from before the spec was changed.</param>
    public static Task<JsonNode?> ForTimelineAsync(
        ClusterChange standby, string sourceId, long? timeline, bool endsOnRefusal)
    {
        return RunAsync(
            standby,
            FindUnmet,
            reason => endsOnRefusal && Redirection.IsRefusal(reason) ? TimeSpan.Zero : PatienceFor(reason));

        JsonNode? FindUnmet(ClusterView cluster)
        {
            bool hasOlderTimeline = cluster.Status.Number(StatusField.StandbyTimeline) < timeline;
            if (cluster.IsObserved && cluster.SourceId == sourceId && !hasOlderTimeline)
                return null;
            if (cluster.IsObserved && cluster.Says(ConditionTypes.SpecValid, "False"))
                return cluster.Condition(ConditionTypes.SpecValid);
            return FirstUnmet(cluster, ConditionTypes.Following) ??
                new JsonObject { ["reason"] = NoStatus, ["message"] = "The standby still has its earlier data." };
        }
    }

    /// <summary>Waits for a standby. Returns null once the standby follows its source and can be promoted, and
    /// otherwise the condition that says why not.</summary>
    public static async Task<JsonNode?> ForStandbyAsync(ClusterChange standby)
    {
        if (await RunAsync(standby, FindProblem, PatienceFor) is { } unmet)
            return unmet;

        // If the standby could not mark its source's archive, that is only a warning. So Promotable is true before the
        // Job that tests this has ended, and the user would miss the warning.
        await standby.HappensWithinAsync(
            TimeSpan.FromMinutes(1),
            each => each.Condition(ConditionTypes.Promotable).Text("reason") != Reasons.MarkUntried);
        return null;
    }

    private static JsonNode? FindProblem(ClusterView standby)
    {
        if (standby.Says(ConditionTypes.SpecValid, "False"))
            return standby.Condition(ConditionTypes.SpecValid);
        if (standby.Says(ConditionTypes.Degraded))
            return standby.Condition(ConditionTypes.Degraded);
        return FirstUnmet(standby, ConditionTypes.Following, ConditionTypes.Promotable);
    }

    private static async Task<JsonNode?> RunAsync(
        ClusterChange change, Func<ClusterView, JsonNode?> findUnmet, Func<string, TimeSpan> patienceFor)
    {
        var unchanged = Stopwatch.StartNew();
        string reason = "";
        return findUnmet(await change.FollowAsync(HasSettled, cluster => findUnmet(cluster).Text("message")));

        bool HasSettled(ClusterView cluster)
        {
            if (findUnmet(cluster) is not { } unmet)
                return true;
            if (unmet.Text("reason") != reason)
                unchanged.Restart();
            reason = unmet.Text("reason");
            return unchanged.Elapsed > patienceFor(reason);
        }
    }

    /// <summary>Returns how long the command keeps waiting while a condition has the same reason.</summary>
    private static TimeSpan PatienceFor(string reason)
    {
        // These states last as long as it takes to copy the data, so the wait has no limit of its own.
        if (reason is Reasons.Starting or Reasons.CatchingUp or Reasons.Behind)
            return TimeSpan.MaxValue;

        // In these states, a pod may be waiting for its image or for a new node. The last three stay in the status
        // until the standby's pod has restarted with a changed spec.
        string[] awaitingPod =
        [
            Reasons.PodNotRunning, Reasons.MemberUntried, Reasons.ArchiveUntried, Reasons.NoData, NoStatus,
            Reasons.SourceRestored, Reasons.SourceRebuilt, Reasons.SourceReplaced,
        ];
        return TimeSpan.FromMinutes(awaitingPod.Contains(reason) ? 5 : 1);
    }

    private static JsonNode? FirstUnmet(ClusterView cluster, params string[] types)
    {
        string? type = cluster.IsObserved ? Array.Find(types, each => !cluster.Says(each)) : types[0];
        if (type is null)
            return null;
        return cluster.IsObserved && cluster.Condition(type) is { } condition
            ? condition
            : new JsonObject { ["reason"] = NoStatus, ["message"] = $"The operator has not reported {type} yet." };
    }
}
