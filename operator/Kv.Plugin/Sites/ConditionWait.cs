using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Advising;
using Kv.Plugin.Clusters;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>Waits for a cluster's conditions to become true, and gives up once further waiting is unlikely to
/// help.</summary>
internal static class ConditionWait
{
    private const string NoStatus = nameof(ProblemAdvice.NoStatus);

    /// <summary>Waits for the source's archive. Returns null once the archive is ready, and otherwise the condition
    /// that says why the archive is not ready.</summary>
    public static Task<JsonNode?> ForArchiveAsync(ClusterChange source) =>
        RunAsync(source, cluster => FirstUnmet(cluster, ConditionTypes.ArchiveReady));

    /// <summary>Waits for a standby. Returns null once the standby follows its source and can be promoted, and
    /// otherwise the condition that says why not.</summary>
    public static async Task<JsonNode?> ForStandbyAsync(ClusterChange standby)
    {
        if (await RunAsync(standby, FindProblem) is { } unmet)
            return unmet;

        // A Job tests whether the standby could write a notice into its source's archive. A failure only adds a
        // warning, so Promotable is true before the Job has ended. Wait for the Job, so that the user sees that
        // warning.
        await standby.HappensWithinAsync(TimeSpan.FromMinutes(1), each =>
            !each.Condition(ConditionTypes.Promotable).Text("message")
                .Contains("A Job tries", StringComparison.Ordinal));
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

    private static async Task<JsonNode?> RunAsync(ClusterChange change, Func<ClusterView, JsonNode?> findUnmet)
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
            return unchanged.Elapsed > PatienceFor(reason);
        }
    }

    /// <summary>Returns how long the command keeps waiting while a condition has the same reason.</summary>
    private static TimeSpan PatienceFor(string reason)
    {
        // These states last as long as it takes to copy the data, so the wait has no limit of its own.
        if (reason is Reasons.Starting or Reasons.CatchingUp or Reasons.Behind)
            return TimeSpan.MaxValue;

        // In these states, a pod may be waiting for its image or for a new node.
        string[] awaitingPod =
            [Reasons.PodNotRunning, Reasons.MemberUntried, Reasons.ArchiveUntried, Reasons.NoData, NoStatus];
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
