using System.Text.Json.Nodes;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Compares a spec with charts/kv-cluster/values-production.yaml. It checks that each safeguard is set, not
/// its size, and whatever its source: a bucket in any cloud counts, and so does a user's own affinity.</summary>
internal static class ProductionGaps
{
    /// <summary>Each missing safeguard, with the field that sets it.</summary>
    public static IEnumerable<string> Of(ClusterView cluster)
    {
        JsonNode? spec = cluster.Spec;
        bool Has(string path) => spec.At(path) is not null;
        JsonNode[] destinations =
            [.. new[] { spec.At("snapshots.destination"), cluster.ArchiveDestination }.OfType<JsonNode>()];
        bool isSpread = Has("scheduling.affinity")
            ? Has("scheduling.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution")
            : spec.Text("scheduling.nodeSpread") == "Required";
        (bool IsSet, string Safeguard)[] safeguards =
        [
            (spec.Number("replicas") >= 3, "three members (spec.replicas)"),
            (isSpread, "a node for each member (spec.scheduling.nodeSpread: Required, which an affinity overrides)"),
            (Has("resources.limits.memory") && (Has("resources.requests.cpu") || Has("resources.limits.cpu")),
                "a CPU request and a memory limit (spec.resources)"),
            (!RequestsLessMemoryThanItsLimit(spec),
                "a memory request that equals the limit (spec.resources), against evictions"),
            (Has("compaction.keepMinutes") || Has("compaction.keepRevisions"),
                "compaction (spec.compaction), unless a client compacts"),
            (spec.IsTrue("tls.client.requireClientCertificate") && !spec.IsTrue("tls.client.allowPlainText"),
                "client certificates (spec.tls.client.requireClientCertificate, without allowPlainText)"),
            (Has("tls.peer"), "TLS between members (spec.tls.peer)"),
            (spec.IsTrue("tlsProtection"), "protection of the TLS settings (spec.tlsProtection)"),
            (spec.IsTrue("auth.enabled"), "authentication (spec.auth.enabled)"),
            (spec.IsTrue("networkPolicy.enabled"), "a network policy (spec.networkPolicy.enabled)"),
            (Has("snapshots") && !spec.IsTrue("snapshots.suspend"), "a running snapshot schedule (spec.snapshots)"),
            (Has("archive"), "the archive (spec.archive)"),
            (destinations.All(IsBucket) || IsBucket(spec.At("snapshots.copyTo")),
                "backups in a bucket, which outlast this Kubernetes cluster (each destination)"),
            (destinations.All(each => each.At("encryption") is not null),
                "encrypted backups (encryption in each destination)"),
            (spec.IsTrue("deletionProtection"), "deletion protection (spec.deletionProtection)"),
        ];
        return safeguards.Where(each => !each.IsSet).Select(each => each.Safeguard);
    }

    // A limit without a request is no gap, because Kubernetes then takes the limit as the request.
    private static bool RequestsLessMemoryThanItsLimit(JsonNode? spec)
    {
        decimal? request = Quantities.AmountOf(spec.Text("resources.requests.memory"));
        decimal? limit = Quantities.AmountOf(spec.Text("resources.limits.memory"));
        return request < limit;
    }

    private static bool IsBucket(JsonNode? destination) =>
        destination is not null && destination.At("persistentVolumeClaim") is null;
}
