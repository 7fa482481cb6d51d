using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Sites;

/// <summary>Follows the members that join a promoted cluster after it has begun to take writes. The promotion has
/// succeeded by then, so a member that cannot start causes only a warning.</summary>
internal static class JoiningMembers
{
    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(2);

    /// <summary>A pod that has had no node for this long is not merely waiting for its volume to be bound.</summary>
    private static readonly TimeSpan UnschedulableMax = TimeSpan.FromSeconds(30);

    public static async Task AwaitAsync(ClusterChange promoted)
    {
        // The wait ends at its own limit, even if --wait-minutes is shorter, because a timeout would be an error.
        await (promoted with { Timeout = TimeSpan.MaxValue }).HappensWithinAsync(
            WaitMax, each => each.IsUp || LacksNode(each), promoted.NewProgress().OfRestoredCluster);
        ClusterView cluster = await promoted.ReadAsync();
        if (cluster.IsUp)
        {
            promoted.Screen.Line($"{cluster.Name} is ready.", Tone.Good);
            return;
        }

        promoted.Screen.Line(
            $"Warning: {cluster.Name} takes writes, but only {cluster.Status.Number(StatusField.ReadyReplicas) ?? 0} " +
            $"of its {cluster.Spec.Text(SpecField.Replicas)} members are ready. The operator goes on adding the " +
            $"others. To see what they wait for, run {cluster.StatusCommand}",
            Tone.Warning);
    }

    private static bool LacksNode(ClusterView cluster)
    {
        JsonNode? degraded = cluster.Condition(ConditionTypes.Degraded);
        return degraded.Text("reason") == Reasons.PodUnschedulable &&
            DateTimeOffset.UtcNow - degraded.Time("lastTransitionTime") > UnschedulableMax;
    }
}
