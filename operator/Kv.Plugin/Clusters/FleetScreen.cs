using Kv.Operator.Api;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Clusters;

/// <summary>Shows one line for each cluster, and then the worst problem of each cluster that needs attention.</summary>
internal sealed class FleetScreen(Screen screen, DateTimeOffset now)
{
    /// <summary>The most clusters whose worst problem is explained. One cause, such as a stopped operator, can affect a
    /// whole fleet.</summary>
    public const int ExplainedMax = 20;

    /// <param name="fleet">The clusters, the worst first.</param>
    public void Write(ClusterHealth[] fleet)
    {
        screen.Table(
            ["CLUSTER", "ATTENTION", "PROBLEM", "PHASE", "READY", "LAST BACKUP", "RELEASE"], fleet.Select(RowOf));
        ClusterHealth[] affected = Array.FindAll(fleet, each => each.NeedsAttention);
        screen.Line();
        if (affected.Length == 0)
        {
            screen.Line("No cluster needs attention.", Tone.Good);
            return;
        }

        screen.Line(
            $"Clusters that need attention: {Screen.Count(affected.Length)} of {Screen.Count(fleet.Length)}. " +
            "Begin with the worst problem of each.",
            Tone.Strong);
        foreach (ClusterHealth health in affected.Take(ExplainedMax))
            Explain(health);
        if (affected.Length <= ExplainedMax)
            return;
        screen.Line();
        screen.Line(
            $"Only the worst {ExplainedMax} are explained. For the others, select fewer clusters with --namespace or " +
            "--selector, or add --output yaml.");
    }

    private (string[] Cells, Tone Tone) RowOf(ClusterHealth health)
    {
        ClusterView cluster = health.Cluster;
        string others = health.Problems.Count > 1 ? $" +{health.Problems.Count - 1}" : "";
        string[] cells =
        [
            cluster.Title, health.Attention, health.NeedsAttention ? health.Problems[0].Reason + others : "-",
            health.Phase, cluster.IsStandby ? "-" : $"{health.Pods.ReadyCount}/{health.MemberCount}",
            DescribeBackup(cluster), cluster.Status.At(StatusField.Release)?.Text() ?? "-",
        ];
        return (cells, health.NeedsAttention ? ProblemScreen.ToneOf(health.Attention) : Tone.Plain);
    }

    private string DescribeBackup(ClusterView cluster)
    {
        if (cluster.Status.Time(OverviewField.RestorableUntil) is { } newest)
            return $"{Screen.Age(now - newest)} ago";
        if (cluster.Condition(ConditionTypes.Degraded).Text("reason") == Reasons.EarlierLife)
            return "earlier life";
        return cluster.Status.At(OverviewField.Attention) is null ? "unknown" : "none";
    }

    private void Explain(ClusterHealth health)
    {
        (ClusterView cluster, Problem worst) = (health.Cluster, health.Problems[0]);
        new ProblemScreen(screen, cluster).Write(
            $"{cluster.Title}: {worst.Reason}", worst with { Command = worst.Command ?? cluster.StatusCommand });
        if (health.Problems.Count == 1)
            return;
        string others = string.Join(", ", health.Problems.Skip(1).Select(each => each.Reason).Distinct());
        screen.Line($"It also has: {others}. To see them, run {cluster.StatusCommand}", indent: 2);
    }
}
