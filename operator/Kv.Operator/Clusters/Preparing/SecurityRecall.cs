using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Clusters.Preparing;

/// <summary>Finds out whether a cluster whose status shows no members has a past, and so must not get the defaults of
/// <see cref="SecuritySettings"/>. That past is on the claims if the status was lost or the cluster resumes after a
/// deletion, and in the etcd if the cluster adopts one.</summary>
internal sealed class SecurityRecall(IKubernetesClient client, OperatorDefaults defaults)
{
    private static KvSecurityStatus Closed => new() { Tls = new() { Client = new(), Peer = new() } };

    /// <summary>Saves status.security, unless it is already final. Until a cluster has a claim of its own, the settings
    /// are decided again in each pass, because its owner may still choose other volumes, or none. That
    /// also corrects a decision from a stale cache, because a pass that acts reads the API server.</summary>
    /// <returns>The KvCluster with the saved status.</returns>
    public async Task<V1KvCluster> RecallAsync(IClusterObjects objects, V1KvCluster cluster, CancellationToken token)
    {
        bool hasBegun = cluster.Status is { ClusterId: not null } or { Members.Count: > 0 };
        bool isFromRelease10 = cluster.Status is { Security: null, Phase: not null };
        if (hasBegun || isFromRelease10 || cluster.DeletionTimestamp() is not null)
            return cluster;

        var layout = new ClusterLayout(cluster, defaults);
        V1PersistentVolumeClaim? claim = await FindDataClaimAsync(objects, layout, token);
        if (cluster.Status?.Security is not null && claim?.GetAnnotation(Names.ClusterUid) == layout.Uid)
            return cluster;
        if (claim is null && IsStandbyWithPast(layout))
            return cluster;

        KvSecurityStatus? before = claim is null
            ? await OfEtcdAsync(layout, token)
            : Read(claim) ?? await OfRelease10Async(layout, token);
        KvSecurityStatus settings = SecuritySettings.Of(cluster, before);
        return await StatusWriter.SaveAsync(client, cluster, changed => changed.Status.Security = settings, token);
    }

    /// <summary>Whether a standby's settings are its own, so that they must outlast the loss of its volume. While the
    /// volumes of a deleted cluster block a standby, it has the settings of that cluster.</summary>
    private static bool IsStandbyWithPast(ClusterLayout layout) =>
        layout is { IsStandby: true, Cluster.Status: { Security: not null } status } &&
        status.Problems?.Any(each => each.Reason == nameof(BlockReason.ResumeUncertain)) != true;

    /// <summary>Returns the claim that best stands for the data with which the cluster will serve; null if the cluster
    /// starts without old volumes.</summary>
    private static async Task<V1PersistentVolumeClaim?> FindDataClaimAsync(
        IClusterObjects objects, ClusterLayout layout, CancellationToken token)
    {
        IReadOnlyList<V1PersistentVolumeClaim> claims =
            await objects.VolumesOfAsync(layout.Namespace, layout.Name, token);
        return claims
            .Where(claim => layout.IsNamedIn(claim) && layout.IsMemberClaim(claim.Name()))
            .Select(claim => (Claim: claim, Volume: ObservedStateReader.Read(claim, layout)))
            .Where(each => each.Volume.IsOurs || MayBeResumed(each.Volume, layout.Spec.Storage.ResumeFrom))
            .OrderByDescending(each => each.Volume.IsOurs)
            .ThenBy(each => each.Volume.IsStale)
            .ThenByDescending(each => each.Claim.CreationTimestamp())
            .FirstOrDefault().Claim;
    }

    private static bool MayBeResumed(ObservedVolume volume, string? resumeFrom)
    {
        if (resumeFrom == "None" || volume.IsTerminating)
            return false;
        ulong chosen = RecordConverter.ParseId(resumeFrom);
        return chosen == 0 ? volume.MarkedFor != 0 || volume.IsStandby : volume.MarkedFor == chosen;
    }

    /// <summary>Returns the settings in a claim's annotation; null if it has none. A damaged annotation gives the
    /// closed defaults.</summary>
    private static KvSecurityStatus? Read(V1PersistentVolumeClaim claim)
    {
        try
        {
            return claim.GetAnnotation(Names.Security) is { } text
                ? KubernetesJson.Deserialize<KvSecurityStatus>(text)
                : null;
        }
        catch (JsonException)
        {
            return Closed;
        }
    }

    /// <summary>Release 10 noted no settings on its claims. But it kept a cluster's CA as long as the claims, so a CA
    /// shows that a manifest without any TLS settings is incomplete.</summary>
    private async Task<KvSecurityStatus> OfRelease10Async(ClusterLayout layout, CancellationToken token)
    {
        if (layout.Cluster.Spec.Tls is not (null or { Client: null, Peer: null }))
            return SecuritySettings.Open;
        V1Secret? authority = await client.GetAsync<V1Secret>(layout.AuthoritySecret, layout.Namespace, token);
        return authority is not null && layout.IsNamedIn(authority) ? Closed : SecuritySettings.Open;
    }

    /// <summary>Returns the settings with which the clients of an adopted etcd can go on; null without an adoption. If
    /// etcd's peers use TLS, the members need certificates from their CA, so the adoption waits for the spec to name
    /// those.</summary>
    private async Task<KvSecurityStatus?> OfEtcdAsync(ClusterLayout layout, CancellationToken token)
    {
        if (layout.Spec.Bootstrap?.FromEtcd is not { } etcd)
            return null;

        var clients = new ClientTlsSpec { Enabled = false };
        if (etcd.Endpoints.All(url => url.StartsWith("https:", StringComparison.Ordinal)))
        {
            // The operator's own Secret has a key only if etcd requires client certificates.
            V1Secret? secret = etcd.TlsSecret is { } name
                ? await client.GetAsync<V1Secret>(name, layout.Namespace, token)
                : null;
            clients = new ClientTlsSpec { RequireClientCertificate = secret is null || secret.Text("tls.key") != "" };
        }

        return new KvSecurityStatus { Tls = new() { Client = clients, Peer = new() { Enabled = false } } };
    }
}
