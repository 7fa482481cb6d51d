using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Schedules;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Recording;

namespace Kv.Operator.StatusPage;

/// <summary>The one line that stands for a cluster in the list, and its place in that list.</summary>
internal sealed class ClusterRow(V1KvCluster cluster, IReadOnlyList<V1KvSnapshot> snapshots)
{
    private const int CauseLengthMax = 140;

    /// <summary>Conditions that are shown as warnings even if the cluster is available, the most urgent
    /// first.</summary>
    private static readonly (string Type, string Status, string Label)[] Standing =
    [
        (SchedulePlan.ConditionType, "False", "Backup missing"),
        (ArchiveReconciler.ConditionType, "False", "Archive behind"),
        (ArchiveJobs.ConditionType, "False", "Archive unverified"),
        (SchedulePlan.ConditionType, "Unknown", "Backup unverified"),
        (ArchiveJobs.ConditionType, "Unknown", "Archive unverified"),
        (DeletionProtection.ConditionType, "False", "Not protected"),
        (Exposure.ConditionType, "True", "Open"),
    ];

    public V1KvCluster Cluster => cluster;

    public IReadOnlyList<V1KvSnapshot> Snapshots => snapshots;

    public ClusterState State { get; } = ClusterStates.Of(cluster);

    public IReadOnlyList<(string Label, string Message)> Warnings { get; } = [.. FindWarnings(cluster, snapshots)];

    /// <summary>Lower is more urgent. A warning moves a cluster only above those that need no attention.</summary>
    public (ClusterState, bool, ClusterState) Rank =>
        (State < ClusterState.Hibernated ? State : ClusterState.Hibernated, Warnings.Count == 0, State);

    public Markup Write(string id)
    {
        KvClusterStatus status = cluster.Status ?? new KvClusterStatus();
        string look = ClusterStates.LookOf(State);
        long? bytes = status.Members?.Max(member => member.DbSize);
        Markup size = bytes is null ? Markup.Empty : Markup.Of($"{DisplayFormat.Bytes(bytes.Value)}");
        DateTime? backup = snapshots.Where(SnapshotReport.IsGood).Select(each => each.Status.CompletedAt)
            .Append(status.Archive?.Until).Max();
        Markup saved = backup is null ? Markup.Of($"no backup") : Markup.Of($"backup {DisplayFormat.Time(backup)}");
        IEnumerable<Markup> tags = Warnings.Select(each => Markup.Of($"""<span class="tag">{each.Label}</span> """));
        return Markup.Of(
            $"""
            <summary id="{id}-brief" class="row">
            <h2 id="{id}"><span class="space">{cluster.Namespace()}/</span>{cluster.Name()}</h2>
            <span class="badge {look}">{StatusIcons.Of(State)}{ClusterStates.TextOf(State)}</span>
            <span class="figure">{status.ReadyReplicas ?? 0} of {cluster.Spec.Replicas} ready</span>
            <span class="figure">{size}</span> <span class="figure">{saved}</span>
            <span class="cause">{Cause(status)} {tags}</span></summary>
            """);
    }

    private string Cause(KvClusterStatus status)
    {
        string text = State >= ClusterState.Hibernated
            ? ""
            : ClusterStates.CauseOf(cluster)?.Message is { Length: > 0 } message ? message : status.Message ?? "";
        return text.Length > CauseLengthMax ? $"{text[..CauseLengthMax]}…" : text;
    }

    private static IEnumerable<(string, string)> FindWarnings(V1KvCluster cluster, IReadOnlyList<V1KvSnapshot> all)
    {
        V1KvSnapshot? newest = all.MaxBy(each => each.CreationTimestamp());
        if (newest is { Status.Phase: SnapshotReport.Failed })
            yield return ("Snapshot failed", newest.Status.Message ?? "");
        else if (newest is not null && SnapshotReport.IsUnconfirmed(newest))
            yield return ("Snapshot unconfirmed", newest.Status.Message ?? "");
        foreach ((string type, string status, string label) in Standing)
        {
            if (ClusterStates.ConditionOf(cluster, type) is { } condition && condition.Status == status &&
                condition.Reason is not ("NoneYet" or "Starting" or "Suspended"))
            {
                yield return (label, condition.Message);
            }
        }
    }
}
