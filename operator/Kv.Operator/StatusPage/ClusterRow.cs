using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Schedules;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Recording;

namespace Kv.Operator.StatusPage;

/// <summary>Renders the one-line summary of a cluster in the status page's list, and decides the cluster's position in
/// that list.</summary>
internal sealed class ClusterRow(V1KvCluster cluster, IReadOnlyList<V1KvSnapshot> snapshots)
{
    private const int CauseLengthMax = 140;

    /// <summary>The conditions that are shown as warnings even if the cluster is available, the most urgent first. Each
    /// entry has the condition's type, the status that causes the warning, and the warning's label.</summary>
    private static readonly (string Type, string Status, string Label)[] WarningConditions =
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

    /// <summary>The key by which the list of clusters is sorted, the most urgent first. Clusters are sorted by state.
    /// The states that need no attention (hibernated, standby and healthy) form one group, in which clusters with
    /// warnings come first.</summary>
    public (ClusterState, bool, ClusterState) Rank =>
        (State < ClusterState.Hibernated ? State : ClusterState.Hibernated, Warnings.Count == 0, State);

    /// <summary>Renders a cluster's line in the status page's list: its name, state, ready members, size, latest backup
    /// and warnings.</summary>
    /// <param name="id">The HTML ID of the cluster's section.</param>
    public Markup Write(string id)
    {
        KvClusterStatus status = cluster.Status ?? new KvClusterStatus();
        string cssClass = ClusterStates.LookOf(State);
        long? bytes = status.Members?.Max(member => member.DbSize);
        Markup size = bytes is null ? Markup.Empty : Markup.Of($"{DisplayFormat.Bytes(bytes.Value)}");

        // The latest backup is the newest verified snapshot, or the end of the continuous backup (the archive) if that
        // is later.
        DateTime? backup = snapshots.Where(SnapshotReport.IsGood).Select(each => each.Status.CompletedAt)
            .Append(status.Archive?.Until).Max();
        Markup saved = backup is null ? Markup.Of($"no backup") : Markup.Of($"backup {DisplayFormat.Time(backup)}");
        IEnumerable<Markup> tags = Warnings.Select(each => Markup.Of($"""<span class="tag">{each.Label}</span> """));
        return Markup.Of(
            $"""
            <summary id="{id}-brief" class="row">
            <h2 id="{id}"><span class="space">{cluster.Namespace()}/</span>{cluster.Name()}</h2>
            <span class="badge {cssClass}">{StatusIcons.Of(State)}{ClusterStates.TextOf(State)}</span>
            <span class="figure">{status.ReadyReplicas ?? 0} of {cluster.Spec.Replicas} ready</span>
            <span class="figure">{size}</span> <span class="figure">{saved}</span>
            <span class="cause">{ShortCause(status)} {tags}</span></summary>
            """);
    }

    /// <summary>Returns the shortened explanation of a cluster's state for its line on the status page. The text is
    /// empty if the cluster needs no attention.</summary>
    private string ShortCause(KvClusterStatus status)
    {
        // The states are ordered by urgency. Hibernated and the states after it need no attention.
        bool needsAttention = State < ClusterState.Hibernated;
        if (!needsAttention)
            return "";

        string text = ClusterStates.CauseOf(cluster)?.Message is { Length: > 0 } message
            ? message
            : status.Message ?? "";
        return text.Length > CauseLengthMax ? $"{text[..CauseLengthMax]}…" : text;
    }

    /// <summary>Lists the warnings that the status page shows for a cluster, each as a label and a message. They report
    /// a problem with the newest snapshot, and conditions such as a missing backup or access without a login.</summary>
    /// <param name="all">All KvSnapshots of the cluster.</param>
    private static IEnumerable<(string, string)> FindWarnings(V1KvCluster cluster, IReadOnlyList<V1KvSnapshot> all)
    {
        V1KvSnapshot? newest = all.MaxBy(each => each.CreationTimestamp());

        // A snapshot is "unconfirmed" if its hash could not be compared with a member's hash.
        if (newest is { Status.Phase: SnapshotReport.Failed })
            yield return ("Snapshot failed", newest.Status.Message ?? "");
        else if (newest is not null && SnapshotReport.IsUnconfirmed(newest))
            yield return ("Snapshot unconfirmed", newest.Status.Message ?? "");
        foreach ((string type, string status, string label) in WarningConditions)
        {
            if (ClusterStates.ConditionOf(cluster, type) is not { } condition || condition.Status != status)
                continue;
            bool isExpected = condition.Reason is Reasons.NoneYet or Reasons.Starting or Reasons.Suspended;
            if (!isExpected)
                yield return (label, condition.Message);
        }
    }
}
