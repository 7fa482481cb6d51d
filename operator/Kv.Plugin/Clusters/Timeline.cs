using System.Text.Json.Nodes;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Clusters;

/// <summary>One unbroken sequence of writes in a cluster's archive. Its number means nothing to a user, and each site
/// counts its own, so it is named by its times and its origin.</summary>
/// <param name="Json">status.archive, or an item of its earlierTimelines.</param>
/// <param name="Origin">Which data the timeline holds, in a few words.</param>
internal sealed record Timeline(JsonNode Json, string Origin)
{
    /// <summary>The times and revisions that can be restored.</summary>
    public string Window
    {
        get
        {
            string revisions =
                $"revisions {Json.Text(TimelineField.FromRevision)} to {Json.Text(TimelineField.UntilRevision)}";
            string until = Screen.Moment(Json.Time(TimelineField.Until));
            if (Json.Time(TimelineField.From) is { } from)
                return $"{Screen.Moment(from)} to {until} ({revisions})";
            return Json.At(TimelineField.FromRevision) is null ? "no moment" : revisions;
        }
    }

    /// <summary>The window and the origin, with the flag that chooses this timeline.</summary>
    public string Choice => $"{Window}: {Origin} (--timeline {Json.Text(TimelineField.Timeline)})";

    /// <summary>Returns the timelines that the status reports, the newest first.</summary>
    public static Timeline[] AllOf(ClusterView cluster)
    {
        IEnumerable<Timeline> earlier = cluster.Status.Items(StatusField.ArchiveEarlierTimelines)
            .Select(each => new Timeline(each, OriginOfEarlier(each, cluster))).Reverse();
        JsonNode? current = cluster.Status.At(StatusField.Archive);
        return current.At(TimelineField.Until) is null
            ? [.. earlier]
            : [new Timeline(current!, "the present data"), .. earlier];
    }

    private static string OriginOfEarlier(JsonNode timeline, ClusterView cluster)
    {
        const long RevisionOfEmptyStore = 1;
        string writer = timeline.Text(TimelineField.ClusterId);
        if (timeline.Number(TimelineField.UntilRevision) <= RevisionOfEmptyStore)
            return "an empty cluster";
        if (writer == "")
            return "earlier data";
        if (writer == cluster.Id)
            return "this cluster before a gap or a recovery";
        return writer == EarlierLife.Of(cluster)?.ClusterId
            ? $"the cluster {writer}, which had this name before this one began empty"
            : $"the cluster {writer}, before a restore, reinstall or promotion";
    }
}
