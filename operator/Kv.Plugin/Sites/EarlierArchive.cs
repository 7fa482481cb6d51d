using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>The archive of the cluster that a promoted cluster has replaced. It has the moments before the promotion.
/// Its location always comes from spec.standby and never from the status, so that a Job gets credentials only for a
/// store that the cluster's owner has named.</summary>
internal sealed record EarlierArchive(SourceArchive Location, EarlierCluster Cluster)
{
    /// <summary>The name of the archive in a message.</summary>
    public string Title => $"the old source's archive {Location.Url}";

    /// <summary>Returns null if the cluster was not promoted, or if its spec no longer has spec.standby. An earlier
    /// release records nothing about a promotion, so every cluster with an ID and spec.standby counts as promoted.
    /// </summary>
    public static EarlierArchive? Of(ClusterView cluster)
    {
        if (cluster.Id == "" || cluster.Spec.At(SpecField.StandbyDestination) is null)
            return null;
        JsonNode? recorded = cluster.Status.At(StatusField.ArchiveTakenOverFrom);
        JsonNode? id = recorded.At(PredecessorField.ClusterId) ?? cluster.Status.At(StatusField.StandbySourceId);
        return new EarlierArchive(
            SourceArchive.FollowedBy(cluster),
            new EarlierCluster(id?.Text(), recorded.Number(PredecessorField.Revision)));
    }

    /// <summary>Tells the user how to reach the moments before a promotion after spec.standby has been removed. Returns
    /// null if the spec still has that field, or if the status knows of no promotion.</summary>
    public static string? AdviceIfUnnamed(ClusterView cluster)
    {
        string url = cluster.Status.At(StatusField.ArchiveTakenOverFrom).Text(PredecessorField.Archive);
        if (url == "" || cluster.Spec.At(SpecField.Standby) is not null)
            return null;
        return $"The moments before the promotion of {cluster.Name} are in {url}. To reach them, name that archive " +
            "in spec.standby again. The field has no other effect on a cluster that serves";
    }

    /// <summary>Builds the error for a Job that has failed on this archive, with the ways to proceed.</summary>
    public string Explain(JobError error)
    {
        string cause = error.Text.TrimEnd('.');
        if (error.MayBeInOlderArchive)
            return $"the moment is neither in the cluster's own archive nor in {Title}: {cause}";
        string secret = Destinations.StoreOf(Location.Destination).Text(StoreField.CredentialsSecret);
        string credentials = secret == "" ? "the credentials" : $"the Secret {secret}";
        return $"{Title} has the moments before the promotion, but the Job cannot read it: {cause}. Check " +
            $"{credentials}, and the destination in spec.standby. " +
            "If the archive has moved, name its new place there. If it " +
            "is lost, restore one of the old source's snapshots into a new cluster";
    }
}
