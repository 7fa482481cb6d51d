using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Clusters.Preparing;

/// <summary>Adopts the Secrets, Services and other objects of a cluster that a backup tool has restored. Such an object
/// has the labels of a cluster of this name, but it names the UID of an earlier KvCluster and has no owner.</summary>
internal sealed class RestoredObjectKeeper(IKubernetesClient client)
{
    /// <summary>Makes the KvCluster the owner of its Secrets, Services and other objects after a backup tool such as
    /// Velero has restored them. They still name the UID of the original KvCluster, so the operator would otherwise
    /// refuse to use them.</summary>
    /// <returns>The kinds and names of the adopted objects.</returns>
    public async Task<IReadOnlyList<string>> AdoptAsync(ClusterLayout layout, CancellationToken cancellationToken)
    {
        string[] leafSecrets =
        [
            layout.PeerTlsSecret, layout.ClientTlsSecret, layout.UserTlsSecret,
            .. layout.Users.Select(layout.TlsSecretOf),
        ];
        string[] secrets = [.. GeneratedLogins.Secrets(layout), .. leafSecrets, layout.AuthoritySecret];
        bool hasSecrets = layout.Tls is not null || layout.IsAuthManaged;
        bool hasCertificates = layout.Tls?.Client?.Issuer == CertificateIssuer.CertManager ||
            layout.Tls?.Peer?.Issuer == CertificateIssuer.CertManager;

        // The Services are adopted last. If the operator stops halfway, the next pass finds a Service that is not
        // adopted yet, and that makes it repeat the whole adoption.
        return
        [
            .. await AdoptAsync<V1Secret>(layout, hasSecrets ? secrets : [], cancellationToken),
            .. await AdoptAsync<V1Certificate>(layout, hasCertificates ? leafSecrets : [], cancellationToken),
            .. await AdoptAsync<V1PodDisruptionBudget>(layout, [layout.Name], cancellationToken),
            .. await AdoptAsync<V1NetworkPolicy>(layout, [layout.Name], cancellationToken),
            .. await AdoptAsync<V1Service>(layout, [layout.PeerService, layout.ClientService], cancellationToken),
        ];
    }

    /// <summary>Makes the cluster the owner of an object.</summary>
    public static void Own(ClusterLayout layout, k8s.IKubernetesObject<V1ObjectMeta> entity)
    {
        entity.SetAnnotation(Names.ClusterUid, layout.Uid);
        entity.Metadata.OwnerReferences = [layout.Cluster.MakeOwnerReference()];
    }

    /// <summary>Makes the KvCluster the owner of those of the named objects that a backup tool has restored from an
    /// earlier KvCluster of the same name. Missing objects are skipped.</summary>
    /// <returns>The kinds and names of the objects that were changed.</returns>
    private async Task<List<string>> AdoptAsync<TEntity>(
        ClusterLayout layout, string[] names, CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        var adopted = new List<string>();
        foreach (string name in names)
        {
            bool isAdopted = false;
            await client.ModifyAsync<TEntity>(
                name, layout.Namespace, entity => isAdopted = TryAdopt(layout, entity), cancellationToken);
            if (isAdopted)
                adopted.Add($"{EntityKind.Of<TEntity>().Kind} {name}");
        }

        return adopted;
    }

    /// <summary>Makes the KvCluster the owner of an object that was created for an earlier KvCluster of the same name
    /// and has no other owner. Only the given object is changed, and the caller saves it.</summary>
    /// <returns>Whether the object was changed.</returns>
    private static bool TryAdopt(ClusterLayout layout, k8s.IKubernetesObject<V1ObjectMeta> entity)
    {
        bool isOfEarlierCluster = layout.IsNamedIn(entity) && entity.GetAnnotation(Names.ClusterUid) != layout.Uid;
        if (!isOfEarlierCluster || entity.DeletionTimestamp() is not null)
            return false;

        // An object that has another owner is not adopted, because it is in use, or is about to be deleted with that
        // owner.
        if (entity.Metadata.OwnerReferences is { Count: > 0 } && !entity.IsOwnedBy(layout.Cluster))
            return false;

        Own(layout, entity);
        if (entity is V1Secret secret && entity.Name() == layout.AuthoritySecret)
            AuthorityKeeper.RecordRotationHandled(secret, layout);
        return true;
    }
}
