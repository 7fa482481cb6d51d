using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>The answer to whether a cluster needs attention. A cluster's screen, its line in a fleet, the output for
/// scripts and the exit code are all made from this answer, so that they agree.</summary>
internal sealed class ClusterHealth
{
    /// <param name="pods">The list of the members' pods. It is null if the user may not list pods.</param>
    /// <param name="snapshots">The list of the namespace's KvSnapshots. It is null if they were not read.</param>
    public ClusterHealth(ClusterView cluster, JsonNode? pods, JsonNode? snapshots, DateTimeOffset now)
    {
        (Cluster, Pods) = (cluster, new MemberPods(cluster, pods));
        Problems = Diagnosis.Of(cluster, Pods, now);
        BeganEmpty = EarlierLife.Of(cluster)?.ToWarning(snapshots);
    }

    public ClusterView Cluster { get; }

    public MemberPods Pods { get; }

    /// <summary>All that is wrong, the worst first.</summary>
    public IReadOnlyList<Problem> Problems { get; }

    /// <summary>The note that the cluster lacks an earlier cluster's data, which its owner may have chosen.</summary>
    public Problem? BeganEmpty { get; }

    public bool NeedsAttention => Problems.Count > 0;

    /// <summary>The urgency of the worst problem, or "None".</summary>
    public string Attention => NeedsAttention ? Problems[0].Urgency : Urgencies.None;

    public string Phase => IsOutdated ? "Unknown" : Cluster.Status.At(StatusField.Phase)?.Text() ?? "Unknown";

    /// <summary>The number of members that should be ready.</summary>
    public long MemberCount => Math.Max(Cluster.Spec.Number(SpecField.Replicas) ?? 0, Cluster.Members.Length);

    /// <summary>What the operator says that the cluster is doing. It is null if the problems contradict or repeat that
    /// message.</summary>
    public string? Message
    {
        get
        {
            bool isOldSource = Cluster is { IsAsleep: true, IsReplaced: true };
            string message = isOldSource ? Cluster.HibernationNotice : Cluster.Status.Text(StatusField.Message);

            // The message of a ready cluster either calls the cluster healthy, or sums up its problems.
            bool isWell = !NeedsAttention && BeganEmpty is null;
            bool isSuperseded = IsOutdated || (Cluster.Says(ConditionTypes.Ready) && !isWell);
            return isSuperseded || Problems.Any(each => each.Message == message) ? null : message;
        }
    }

    private bool IsOutdated => Problems.Any(Diagnosis.ShowsOutdatedStatus);

    /// <summary>Describes a member's health in one word, which is "ok", "down" or the name of an alarm unless the
    /// member is asleep, joining or leaving.</summary>
    public string HealthOf(JsonNode member) => member switch
    {
        _ when Cluster.IsAsleep => "asleep",
        _ when member.Items(MemberField.Alarms) is [var alarm, ..] => alarm.Text(),
        _ when Pods.Contradicts(member) => "down",
        _ when member.IsTrue(MemberField.Healthy) => "ok",
        _ when member.Text(MemberField.Phase) is MemberPhases.Joining or MemberPhases.Leaving =>
            member.Text(MemberField.Phase).ToLowerInvariant(),
        _ => "down",
    };
}
