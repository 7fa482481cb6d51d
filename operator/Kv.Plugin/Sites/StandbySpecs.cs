using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>Derives the spec of a standby from that of its source.</summary>
internal static class StandbySpecs
{
    /// <summary>These describe the source's past, its present state or its region.</summary>
    private static readonly string[] NotCopied =
    [
        "bootstrap", "hibernated", "paused", "preferredLeaderZones", "storage.resumeFrom", "snapshots.importExisting",
    ];

    private static readonly string[] OwnDestinations =
        ["archive.destination", "snapshots.destination", "upgrade.destination"];

    /// <param name="target">Only its name and namespace are used.</param>
    public static JsonObject OfNewSite(ClusterView source, ClusterView target, SiteBucket bucket, string? storageClass)
    {
        JsonObject spec = source.Spec!.DeepClone().AsObject();
        foreach (string path in NotCopied)
            spec.RemoveAt(path);
        foreach (JsonObject destination in OwnDestinations.Select(spec.At).OfType<JsonObject>())
            bucket.ApplyTo(destination);

        // If the source copies its snapshots to this site's bucket, this site copies them the other way.
        if (bucket.IsGiven && SiteBucket.IsSame(spec.At("snapshots.copyTo"), spec.At("snapshots.destination")))
            spec["snapshots"]!["copyTo"] = source.Spec.At("snapshots.destination")!.DeepClone();

        // The source or its real standby may be in the same namespace, and have these Services.
        if (target.Namespace == source.Namespace && target.Name != source.Name)
            spec.RemoveAt("clientService.aliases");
        if (storageClass is not null)
        {
            (spec["storage"] ??= new JsonObject())["storageClassName"] = storageClass;
            spec.RemoveAt("storage.log.storageClassName");
        }

        JsonObject standby = Following(source, target, settingsFrom: source.Spec.At("standby"));
        if (spec.At("archive.serviceAccountName") is { } account)
            standby["serviceAccountName"] = account.DeepClone();
        spec["standby"] = standby;
        return spec;
    }

    /// <summary>The old source keeps all its own settings. It also keeps spec.hibernated, which the operator needs
    /// until the volumes are set aside.</summary>
    public static JsonObject OfOldSource(ClusterView source, ClusterView target)
    {
        JsonObject spec = target.Spec!.DeepClone().AsObject();
        spec.RemoveAt("bootstrap");
        spec.RemoveAt("storage.resumeFrom");
        if (!target.IsReplaced)
            spec["hibernated"] = true;

        // If it has followed this bucket before, it knows how to reach it from its own site.
        JsonNode? earlier = target.Spec.At("standby");
        JsonObject standby = Following(source, target, settingsFrom: earlier);
        if (SiteBucket.IsSame(earlier.At("destination"), source.ArchiveDestination) &&
            SiteBucket.StoreOf(earlier.At("destination"))?["credentialsSecret"] is { } secret)
        {
            SiteBucket.StoreOf(standby["destination"])!["credentialsSecret"] = secret.DeepClone();
        }

        if ((earlier.At("serviceAccountName") ?? spec.At("archive.serviceAccountName")) is { } account)
            standby["serviceAccountName"] = account.DeepClone();
        standby["setAside"] = target.Id;
        spec["standby"] = standby;
        return spec;
    }

    private static JsonObject Following(ClusterView source, ClusterView target, JsonNode? settingsFrom)
    {
        var standby = new JsonObject { ["destination"] = source.ArchiveDestination!.DeepClone() };
        if (source.Name != target.Name)
            standby["cluster"] = source.Name;
        if (source.Namespace != target.Namespace)
            standby["namespace"] = source.Namespace;
        if (settingsFrom.At("leaseWaitSeconds") is { } seconds)
            standby["leaseWaitSeconds"] = seconds.DeepClone();
        return standby;
    }
}
