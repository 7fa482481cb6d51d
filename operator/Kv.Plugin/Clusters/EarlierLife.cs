using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Advising;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Clusters;

/// <summary>The backups of an earlier cluster with the same name, beside a cluster that began empty. That happens when
/// a cluster is lost with its volumes, and a tool applies its manifest again.</summary>
/// <param name="Timeline">The timeline with the earlier cluster's newest writes, as the status describes it. It is null
/// if only snapshots of that cluster are known.</param>
internal sealed record EarlierLife(ClusterView Cluster, JsonNode? Timeline)
{
    /// <summary>The ID of the earlier cluster. It is empty if it is not known.</summary>
    public string ClusterId => Timeline.Text(TimelineField.ClusterId);

    /// <summary>Returns null if the cluster did not begin empty beside such backups, or has been restored since.
    /// The result is also null for a cluster that has handed over to another site, which has the newest writes.
    /// </summary>
    public static EarlierLife? Of(ClusterView cluster)
    {
        if (cluster.IsOutOfService)
            return null;
        if (cluster.Status.At(StatusField.ArchiveEarlierLife) is { } reported)
            return new EarlierLife(cluster, reported);

        // ForeignBackups stays true after a restore, and is also true for a cluster that began from copied volumes.
        string[] originsOfData = [StatusField.LastRecoveryNumber, StatusField.RestoredFrom, StatusField.CopiedAt];
        bool beganEmpty = cluster.Id != "" && originsOfData.All(field => cluster.Status.At(field) is null);
        if (!beganEmpty || !cluster.Says(ConditionTypes.ForeignBackups))
            return null;

        // Timelines from before release 10.6.0 do not record an empty start, so the status only lists them.
        JsonNode? foreign = cluster.Status.Items(StatusField.ArchiveEarlierTimelines)
            .LastOrDefault(each => each.Text(TimelineField.ClusterId) is { Length: > 0 } id && id != cluster.Id);
        return new EarlierLife(cluster, foreign);
    }

    /// <summary>Builds the warning for the status. If the condition ForeignBackups is true, the warning has that
    /// condition's title and takes its place, because the condition's message knows only the snapshots.</summary>
    /// <param name="snapshots">The list of KvSnapshots. It is null if they were not read.</param>
    public Problem ToWarning(JsonNode? snapshots)
    {
        JsonNode? foreign =
            Cluster.Says(ConditionTypes.ForeignBackups) ? Cluster.Condition(ConditionTypes.ForeignBackups) : null;
        var warning = Problem.Warning(
            ProblemAdvice.BeganEmpty, $"This cluster began empty. {DescribeNewest(snapshots, foreign)}");
        if (foreign is not null)
            warning = warning with { Reason = $"{ConditionTypes.ForeignBackups}=True ({foreign.Text("reason")})" };
        return warning with { Command = ChooseCommand(snapshots) };
    }

    /// <summary>Returns the command that restores the newest write of the earlier cluster. If neither a timeline nor a
    /// KvSnapshot of that cluster is known, the command lists the backups.</summary>
    /// <param name="snapshots">The list of KvSnapshots. It is null if they were not read.</param>
    public string ChooseCommand(JsonNode? snapshots)
    {
        if (FindNewerSnapshot(snapshots) is { } snapshot)
            return $"kubectl kv restore {Cluster.Arguments} --snapshot {snapshot.Name()}";
        return Timeline is null
            ? $"kubectl kv backups {Cluster.Arguments}"
            : $"kubectl kv restore {Cluster.Arguments} --to latest --timeline {Timeline.Text(TimelineField.Timeline)}";
    }

    private string DescribeNewest(JsonNode? snapshots, JsonNode? foreignBackups)
    {
        if (FindNewerSnapshot(snapshots) is { } snapshot)
        {
            return $"The snapshot {snapshot.Name()} has the newest data of an earlier cluster with this name, as of " +
                $"{Screen.Moment(snapshot.Time(SnapshotField.CompletedAt))}.";
        }

        if (Timeline is null)
            return foreignBackups.Text("message");
        return $"Timeline {Timeline.Text(TimelineField.Timeline)} of its archive has the writes of an earlier " +
            $"cluster with this name, up to revision {Timeline.Text(TimelineField.UntilRevision)} at " +
            $"{Screen.Moment(Timeline.Time(TimelineField.Until))}.";
    }

    /// <summary>Returns the earlier cluster's newest snapshot, if it has a write that the archive lacks.</summary>
    private JsonNode? FindNewerSnapshot(JsonNode? snapshots)
    {
        DateTimeOffset? created = Cluster.Json.Time("metadata.creationTimestamp");
        JsonNode? newest = Cluster.SnapshotsIn(snapshots).Where(ClusterView.IsGood)
            .FirstOrDefault(each => each.Time(SnapshotField.CompletedAt) < created);
        bool isLater = newest.Time(SnapshotField.CompletedAt) > Timeline.Time(TimelineField.Until);
        bool hasMoreWrites = newest.Number(SnapshotField.Revision) > Timeline.Number(TimelineField.UntilRevision);
        return Timeline is null || (isLater && hasMoreWrites) ? newest : null;
    }
}
