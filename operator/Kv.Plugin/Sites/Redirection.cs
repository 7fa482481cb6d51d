using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>How an existing standby comes to follow the source that the user has named.</summary>
internal enum RedirectionWay
{
    /// <summary>The standby has no data yet, so only spec.standby changes.</summary>
    WithoutData,

    /// <summary>spec.standby.timeline names the source's timeline, and the standby replaces the data on its volume. If
    /// the standby refuses that, its volume is set aside instead.</summary>
    InPlace,

    /// <summary>spec.standby.setAside makes the operator keep the standby's volume, and give it a new one.</summary>
    NewVolume,
}

/// <summary>Says why and how a standby must change to follow a source. That is needed after the source was restored or
/// rebuilt, after a gap in its archive, and after another site has taken over.</summary>
/// <param name="KeepsFolder">Whether spec.standby already names the folder that the source writes to.</param>
internal sealed record Redirection(RedirectionWay Way, bool KeepsFolder)
{
    /// <summary>Returns null if the standby already follows the source, or will do so by itself.</summary>
    public static Redirection? Find(ClusterView source, ClusterView standby)
    {
        bool keepsFolder = ReadsFolderOf(source, standby);
        bool findsNoSource = standby.FollowingReason
            is Reasons.SourceSilent or Reasons.OtherCluster or nameof(StandbyState.NoArchive);
        bool readsWrongFolder = !keepsFolder && findsNoSource;
        if (standby.SourceId == "")
            return readsWrongFolder ? new(RedirectionWay.WithoutData, keepsFolder) : null;

        bool hasOtherCluster = standby.SourceId != source.Id;
        bool hasEndedTimeline = keepsFolder &&
            standby.Status.Number(StatusField.StandbyTimeline) < source.Status.Number(StatusField.ArchiveTimeline);
        if (!hasOtherCluster && !hasEndedTimeline && !readsWrongFolder)
            return null;

        // An interrupted run may have asked for a new volume already.
        bool awaitsNewVolume = standby.Spec.Text(SpecField.StandbySetAside) == standby.SourceId;
        bool mayStay = keepsFolder && !IsRefusal(standby.FollowingReason) && !awaitsNewVolume;
        return new(mayStay ? RedirectionWay.InPlace : RedirectionWay.NewVolume, keepsFolder);
    }

    /// <summary>Whether a reason of the condition Following means that the standby finds no timeline that is known to
    /// continue its data.</summary>
    public static bool IsRefusal(string reason) => reason is Reasons.OtherCluster or nameof(StandbyState.NoArchive);

    /// <summary>Throws if the source began empty, and the standby has the data from before that. Following such a
    /// source would turn the last running copy of the data into a copy of nothing.</summary>
    public static void RefuseEmptySource(ClusterView source, ClusterView standby)
    {
        if (standby.SourceId == "" || standby.SourceId == source.Id || EarlierLife.Of(source) is not { } life)
            return;
        if (life.ClusterId != standby.SourceId && !ReadsFolderOf(source, standby))
            return;
        throw new PluginException(
            $"{source.Arguments} began empty, but {standby.Arguments} has the data of the earlier cluster " +
            $"{standby.SourceId}, so nothing was changed. If you want to keep the empty cluster, give it another " +
            "standby with --to-cluster. Otherwise bring the data back first, and then run this command again: " +
            life.ChooseCommand(snapshots: null));
    }

    /// <summary>Returns the lines of the plan that the user confirms.</summary>
    public IEnumerable<string> Describe(ClusterView source, ClusterView standby)
    {
        yield return $"Result: {standby.Arguments} will follow {source.Arguments}, which is the cluster {source.Id}, " +
            $"through the archive in {Destinations.Describe(source.ArchiveDestination)}.";
        string data =
            $"the cluster {standby.SourceId} up to revision {standby.Status.Text(StatusField.StandbyRevision)}";
        if (Way == RedirectionWay.InPlace)
        {
            yield return $"Lost: The standby's copy of {data}, with any writes that the source no longer has. The " +
                "standby replaces that copy once it has the source's present data.";
            yield return "Kept: The source and its archive do not change. If the standby cannot tell that the source " +
                "continues its data, its volume is set aside instead, and kept until you delete it.";
        }
        else if (Way == RedirectionWay.NewVolume)
        {
            yield return $"Lost: The standby can no longer be promoted with its copy of {data}.";
            yield return "Kept: The volume with that copy is set aside, and kept until you delete it. The source and " +
                "its archive do not change.";
        }
        else
        {
            yield return "Lost: Nothing, because the standby has no data yet.";
        }

        yield return "Next: The standby fetches the source's data. Until it has caught up, it cannot take over.";
    }

    private static bool ReadsFolderOf(ClusterView source, ClusterView standby)
    {
        JsonNode? followed = standby.Spec.At(SpecField.StandbyDestination);
        if (followed is null || SourceArchive.FollowedBy(standby).Url != SourceArchive.WrittenBy(source).Url)
            return false;

        // Two sites may have different buckets of one name, but they may also reach one bucket through different
        // endpoints. The latter is assumed if the standby has seen its source go on in a later timeline.
        bool seesLaterTimeline =
            standby.FollowingReason is Reasons.SourceRestored or Reasons.SourceRebuilt or nameof(StandbyState.Gap);
        return Destinations.IsSame(followed, source.ArchiveDestination) || seesLaterTimeline;
    }
}
