using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>Derives the spec of a standby from that of its source.</summary>
internal static class StandbySpecs
{
    /// <summary>The fields of the source's spec that a new site does not get, because they describe the source's past,
    /// its present state or its region.</summary>
    private static readonly string[] NotCopied =
    [
        SpecField.Bootstrap, SpecField.Hibernated, SpecField.Paused, SpecField.PreferredLeaderZones,
        SpecField.StorageResumeFrom, SpecField.SnapshotsImportExisting,
    ];

    private static readonly string[] OwnDestinations =
        [SpecField.ArchiveDestination, SpecField.SnapshotsDestination, SpecField.UpgradeDestination];

    /// <summary>Builds the spec of a standby at a new site.</summary>
    /// <param name="target">The future standby. Only its name and namespace are used.</param>
    public static JsonObject OfNewSite(ClusterView source, ClusterView target, SiteBucket bucket, string? storageClass)
    {
        JsonObject spec = source.Spec!.DeepClone().AsObject();
        foreach (string path in NotCopied)
            spec.RemoveAt(path);
        foreach (JsonObject destination in OwnDestinations.Select(spec.At).OfType<JsonObject>())
            bucket.ApplyTo(destination);

        // If the source copies its snapshots to the new site's bucket, the new site copies its own snapshots to the
        // source's bucket.
        if (bucket.IsGiven &&
            Destinations.IsSame(spec.At(SpecField.SnapshotsCopyTo), spec.At(SpecField.SnapshotsDestination)))
        {
            spec.SetAt(SpecField.SnapshotsCopyTo, source.Spec.At(SpecField.SnapshotsDestination)!.DeepClone());
        }

        // The aliases are names of Services. In the source's namespace, the source or another standby of it may already
        // have those Services.
        if (target.Namespace == source.Namespace && target.Name != source.Name)
            spec.RemoveAt(SpecField.ClientServiceAliases);
        if (storageClass is not null)
        {
            spec.SetAt(SpecField.StorageStorageClassName, storageClass);
            spec.RemoveAt(SpecField.StorageLogStorageClassName);
        }

        JsonObject standby = Following(source, target, settingsFrom: source.Spec.At(SpecField.Standby));
        if (spec.At(SpecField.ArchiveServiceAccountName) is { } account)
            standby[StandbyField.ServiceAccountName] = account.DeepClone();
        spec[SpecField.Standby] = standby;
        return spec;
    }

    /// <summary>Builds the spec that makes a cluster without members a standby, which keeps its own settings.</summary>
    public static JsonObject OfUnformed(ClusterView source, ClusterView target)
    {
        JsonObject spec = target.Spec!.DeepClone().AsObject();
        spec.RemoveAt(SpecField.Bootstrap);
        spec.RemoveAt(SpecField.StorageResumeFrom);
        spec[SpecField.Standby] = FollowingFromExistingSite(source, target);
        return spec;
    }

    /// <summary>Builds the spec that makes an old source a standby. The old source keeps its own settings. Unless it is
    /// known to be replaced, it also gets spec.hibernated, which the operator needs until the volumes are set
    /// aside.</summary>
    public static JsonObject OfOldSource(ClusterView source, ClusterView target)
    {
        JsonObject spec = OfUnformed(source, target);
        if (!target.IsReplaced)
            spec[SpecField.Hibernated] = true;
        spec.SetAt(SpecField.StandbySetAside, target.Id);
        return spec;
    }

    /// <summary>Builds the spec that makes an existing standby follow the source's present timeline.</summary>
    public static JsonObject OfRedirected(ClusterView source, ClusterView target, Redirection redirection)
    {
        JsonObject spec = target.Spec!.DeepClone().AsObject();
        if (!redirection.KeepsFolder)
            spec[SpecField.Standby] = FollowingFromExistingSite(source, target);
        JsonNode standby = spec[SpecField.Standby]!;
        if (source.Status.Number(StatusField.ArchiveTimeline) is { } timeline)
            standby[StandbyField.Timeline] = timeline;
        if (redirection.Way == RedirectionWay.NewVolume)
            standby[StandbyField.SetAside] = target.SourceId;
        else if (target.Spec.At(SpecField.StandbySetAside) is { } earlier)
            standby[StandbyField.SetAside] = earlier.DeepClone();
        return spec;
    }

    /// <summary>Builds spec.standby for a site that already has a KvCluster. If that site has followed the source's
    /// bucket before, it keeps the credentials from that time, because they are known to work there.</summary>
    private static JsonObject FollowingFromExistingSite(ClusterView source, ClusterView target)
    {
        JsonNode? earlier = target.Spec.At(SpecField.Standby);
        JsonObject standby = Following(source, target, settingsFrom: earlier);
        if (Destinations.IsSame(earlier.At(StandbyField.Destination), source.ArchiveDestination) &&
            Destinations.StoreOf(earlier.At(StandbyField.Destination))?[StoreField.CredentialsSecret] is { } secret)
        {
            Destinations.StoreOf(standby[StandbyField.Destination])![StoreField.CredentialsSecret] = secret.DeepClone();
        }

        JsonNode? account =
            earlier.At(StandbyField.ServiceAccountName) ?? target.Spec.At(SpecField.ArchiveServiceAccountName);
        if (account is not null)
            standby[StandbyField.ServiceAccountName] = account.DeepClone();
        return standby;
    }

    private static JsonObject Following(ClusterView source, ClusterView target, JsonNode? settingsFrom)
    {
        var standby = new JsonObject { [StandbyField.Destination] = source.ArchiveDestination!.DeepClone() };
        if (source.Name != target.Name)
            standby[StandbyField.Cluster] = source.Name;
        if (source.Namespace != target.Namespace)
            standby[StandbyField.Namespace] = source.Namespace;
        if (settingsFrom.At(StandbyField.LeaseWaitSeconds) is { } seconds)
            standby[StandbyField.LeaseWaitSeconds] = seconds.DeepClone();
        return standby;
    }
}
