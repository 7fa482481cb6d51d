using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Primitives;

namespace Kv.Plugin.Clusters;

/// <summary>Compares a spec with the recommended settings in charts/kv-cluster/values-production.yaml. The comparison
/// only checks that each safeguard is present, and accepts any size and any way of providing it. For example, a bucket
/// in any cloud counts, and so does a user's own affinity.</summary>
internal static class ProductionGaps
{
    /// <summary>Describes each safeguard that the cluster lacks, with the field that turns the safeguard on.</summary>
    public static IEnumerable<string> Of(ClusterView cluster)
    {
        JsonNode? spec = cluster.Spec;
        bool Has(string path) => spec.At(path) is not null;
        JsonNode[] destinations =
            [.. new[] { spec.At(SpecField.SnapshotsDestination), cluster.ArchiveDestination }.OfType<JsonNode>()];
        bool isSpread = Has(SpecField.SchedulingAffinity)
            ? Has($"{SpecField.SchedulingAffinity}.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution")
            : spec.Text(SpecField.SchedulingNodeSpread) == nameof(SpreadRule.Required);
        bool hasCpu = Has($"{SpecField.ResourcesRequests}.cpu") || Has($"{SpecField.ResourcesLimits}.cpu");
        bool compacts = Has(SpecField.CompactionKeepMinutes) || Has(SpecField.CompactionKeepRevisions);
        bool requiresCertificates =
            spec.IsTrue(SpecField.TlsClientRequireClientCertificate) && !spec.IsTrue(SpecField.TlsClientAllowPlainText);
        bool takesSnapshots = Has(SpecField.Snapshots) && !spec.IsTrue(SpecField.SnapshotsSuspend);
        bool usesBucket = destinations.All(IsBucket) || IsBucket(spec.At(SpecField.SnapshotsCopyTo));
        bool isEncrypted = destinations.All(each => each.At(DestinationField.Encryption) is not null);
        (bool IsSet, string Safeguard)[] safeguards =
        [
            (spec.Number(SpecField.Replicas) >= 3, "three members (spec.replicas)"),
            (isSpread, "a node for each member (spec.scheduling.nodeSpread: Required, which an affinity overrides)"),
            (Has($"{SpecField.ResourcesLimits}.memory") && hasCpu,
                "a CPU request and a memory limit (spec.resources)"),
            (!RequestsLessMemoryThanItsLimit(spec),
                "a memory request that equals the limit (spec.resources), against evictions"),
            (compacts, "compaction (spec.compaction), unless a client compacts"),
            (requiresCertificates,
                "client certificates (spec.tls.client.requireClientCertificate, without allowPlainText)"),
            (SecuritySections.TlsOf(spec, SpecField.TlsPeer) is not null, "TLS between members (spec.tls.peer)"),
            (spec.IsTrue(SpecField.TlsProtection), "protection of the TLS settings (spec.tlsProtection)"),
            (spec.IsTrue(SpecField.AuthEnabled), "authentication (spec.auth.enabled)"),
            (spec.IsTrue(SpecField.NetworkPolicyEnabled), "a network policy (spec.networkPolicy.enabled)"),
            (takesSnapshots, "a running snapshot schedule (spec.snapshots)"),
            (Has(SpecField.Archive), "the archive (spec.archive)"),
            (usesBucket, "backups in a bucket, which outlast this Kubernetes cluster (each destination)"),
            (isEncrypted, "encrypted backups (encryption in each destination)"),
            (spec.IsTrue(SpecField.DeletionProtection), "deletion protection (spec.deletionProtection)"),
        ];
        return safeguards.Where(each => !each.IsSet).Select(each => each.Safeguard);
    }

    // A limit without a request is fine, because Kubernetes then uses the limit as the request.
    private static bool RequestsLessMemoryThanItsLimit(JsonNode? spec)
    {
        decimal? request = QuantityText.Parse(spec.Text($"{SpecField.ResourcesRequests}.memory"));
        decimal? limit = QuantityText.Parse(spec.Text($"{SpecField.ResourcesLimits}.memory"));
        return request < limit;
    }

    private static bool IsBucket(JsonNode? destination) =>
        destination is not null && destination.At(DestinationField.Claim) is null;
}
