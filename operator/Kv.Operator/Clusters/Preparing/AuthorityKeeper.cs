using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Memory;
using Kv.Operator.Clusters.Observing.Readers;

namespace Kv.Operator.Clusters.Preparing;

/// <summary>Makes the Secrets with a cluster's CA and generated logins last as long as the cluster's data, so that they
/// still work when a new KvCluster resumes from the retained volumes. The claims become additional owners of those
/// Secrets, and Kubernetes deletes an object only with its last owner.</summary>
internal sealed class AuthorityKeeper(IKubernetesClient client, IClusterObjects objects)
{
    private const string MemoryKey = "authority owners";

    /// <summary>Makes the cluster's claims additional owners of the Secrets with its CA and its generated passwords.
    /// Kubernetes then keeps those Secrets for as long as the data exists, even after the KvCluster is
    /// deleted.</summary>
    /// <param name="reconcileState">The operator's memory between reconcile passes, in which this method notes its
    /// work.</param>
    public async Task KeepAsync(
        ClusterLayout layout, ReconcileState reconcileState, CancellationToken cancellationToken)
    {
        bool hasAuthority = layout.Tls?.Client?.Issuer == CertificateIssuer.Operator
            || layout.Tls?.Peer?.Issuer == CertificateIssuer.Operator;
        if (!hasAuthority && !layout.IsAuthManaged)
            return;

        V1PersistentVolumeClaim[] claims =
        [
            .. (await objects.VolumesOfAsync(layout.Namespace, layout.Name, cancellationToken))
                .Where(claim => claim.DeletionTimestamp() is null).OrderBy(claim => claim.Name()),
        ];

        // The Secrets are read again only when this text changes. The text covers the claims, and the parts of the
        // status whose change may mean that a Secret was created again.
        KvClusterStatus? status = layout.Cluster.Status;
        string fingerprint = $"{status?.AuthorityRotation} {status?.CertificatesExpireAt} {status?.Auth?.Enabled} " +
            string.Join(' ', claims.Select(claim => claim.Uid()));
        if (claims.Length == 0 || reconcileState.Applied.GetValueOrDefault(MemoryKey) == fingerprint)
            return;
        try
        {
            Task<V1Secret?> KeepAsync(string name) => client.ModifyAsync<V1Secret>(
                name, layout.Namespace, secret => SetOwners(secret, layout, claims), cancellationToken);
            foreach (string login in layout.IsAuthManaged ? GeneratedLogins.Secrets(layout) : [])
                await KeepAsync(login);

            // The work counts as done only if the CA's Secret exists or is not needed. Otherwise the next pass repeats
            // it.
            if (!hasAuthority || await KeepAsync(layout.AuthoritySecret) is not null)
                reconcileState.Applied[MemoryKey] = fingerprint;
        }
        catch (KubernetesException exception) when (!exception.IsConflict)
        {
            // An admission policy or a broken webhook must not stop repairs, so the error is ignored. At worst, a
            // resumed cluster gets a new CA. A forbidden write is not repeated until the claims or the Secrets change.
            if (exception.IsForbidden)
                reconcileState.Applied[MemoryKey] = fingerprint;
        }
    }

    /// <summary>Notes in the CA's Secret that the KvCluster's annotation that requests a CA rotation has been handled,
    /// with its present value. Call this method when a KvCluster takes over the CA of an earlier KvCluster. The new
    /// manifest usually lacks the earlier KvCluster's annotation, and that difference must not start a
    /// rotation.</summary>
    public static void RecordRotationHandled(V1Secret secret, ClusterLayout layout) =>
        secret.SetAnnotation(Names.RotateAuthority, layout.Cluster.GetAnnotation(Names.RotateAuthority) ?? "");

    /// <summary>Makes the KvCluster and all its claims the owners of a Secret. A Secret of an earlier KvCluster is
    /// taken over only if one of the claims already owns it, which shows that the Secret belongs to the same data.
    /// </summary>
    /// <returns>Whether the Secret was changed.</returns>
    private static bool SetOwners(V1Secret secret, ClusterLayout layout, V1PersistentVolumeClaim[] claims)
    {
        bool isOurs = secret.GetAnnotation(Names.ClusterUid) == layout.Uid;
        int owningClaims = claims.Count(claim => secret.IsOwnedBy(claim));
        bool isUpToDate = isOurs && owningClaims == claims.Length;
        bool isForeign = !isOurs && owningClaims == 0;
        if (isUpToDate || isForeign)
            return false;

        secret.SetAnnotation(Names.ClusterUid, layout.Uid);
        secret.Metadata.OwnerReferences = DataOwners.Of(layout, claims);
        if (!isOurs && secret.Name() == layout.AuthoritySecret)
            RecordRotationHandled(secret, layout);
        return true;
    }
}
