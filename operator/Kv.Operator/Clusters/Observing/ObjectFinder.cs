using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;

namespace Kv.Operator.Clusters.Observing;

/// <summary>Finds the pods and claims that a pass must know: those with the cluster's label, and those that lack the
/// label but have the name of a member.</summary>
internal sealed class ObjectFinder(IClusterObjects objects, IKubernetesClient client)
{
    /// <summary>Lists a cluster's pods and claims for one reconcile pass. The result also has objects that lack the
    /// cluster's label but have a member's name, because they may be copied volumes or may block that name.</summary>
    /// <param name="record">The operator's earlier decisions from the KvCluster's status, including the list of
    /// members.</param>
    public async Task<FoundObjects> FindAsync(
        ClusterLayout layout, DesiredCluster desired, ClusterRecord record, CancellationToken token)
    {
        List<V1Pod> pods = [.. await objects.PodsOfAsync(layout.Namespace, layout.Name, token)];
        IReadOnlyList<V1PersistentVolumeClaim> labelled =
            await objects.VolumesOfAsync(layout.Namespace, layout.Name, token);
        List<V1PersistentVolumeClaim> dataClaims = [.. labelled.Where(claim => !FoundObjects.IsLogClaim(claim))];

        if (MustLookForCopies(desired, record))
            dataClaims.AddRange(await FindCopiesAsync(layout, token));
        await AddUnlabelledAsync(layout, record, pods, dataClaims, token);
        return new FoundObjects(pods, dataClaims, labelled);
    }

    /// <summary>Whether to list all claims of the namespace, in search of copies of another cluster's volumes from
    /// which a new cluster could start. Such copies may lack this cluster's label.</summary>
    private bool MustLookForCopies(DesiredCluster desired, ClusterRecord record)
    {
        bool isNewCluster = record is { ClusterId: 0, Members: [], Recovery: null };
        if (!isNewCluster || desired.IsDeleting)
            return false;

        // If spec.storage.resumeFrom asks for no old volumes, a pass that reads from the caches can skip the search for
        // copied claims. Such a pass plans to form the cluster, and before any action a second pass reads from the API
        // server. That second pass does the search.
        return objects is LiveObjects || desired.TakesCopies || desired.ResumeFrom != 0;
    }

    /// <summary>Finds the claims that have the names of this cluster's members, but not its label. A claim that was
    /// copied from a cluster of another name still has that cluster's labels.</summary>
    private async Task<IEnumerable<V1PersistentVolumeClaim>> FindCopiesAsync(
        ClusterLayout layout, CancellationToken token)
    {
        IList<V1PersistentVolumeClaim> all =
            await client.ListAsync<V1PersistentVolumeClaim>(layout.Namespace, cancellationToken: token);
        bool acceptsUnmarked = layout.Spec.Storage.ResumeFrom == StorageSpec.Copy;
        return all.Where(claim => layout.IsMemberClaim(claim.Name()) && claim.GetLabel(Names.Cluster) != layout.Name)
            .Where(claim => acceptsUnmarked || claim.GetAnnotation(Names.InitializedFor) is not null);
    }

    /// <summary>Looks up each member's missing claim and pod by name. An object of another owner may have taken that
    /// name, and a query by the cluster's label does not find such an object.</summary>
    private async Task AddUnlabelledAsync(
        ClusterLayout layout,
        ClusterRecord record,
        List<V1Pod> pods,
        List<V1PersistentVolumeClaim> dataClaims,
        CancellationToken token)
    {
        bool expectsPods = record.Hibernation?.Step != HibernationStep.Asleep;
        foreach (MemberRecord member in record.Members)
        {
            await AddIfMissingAsync(dataClaims, ClusterLayout.VolumeNameOf(member.Name), layout.Namespace, token);
            if (expectsPods)
                await AddIfMissingAsync(pods, member.Name, layout.Namespace, token);
        }
    }

    /// <summary>Reads the object of this name from the API server and adds it to the list, unless the list already has
    /// that object or the object does not exist.</summary>
    private async Task AddIfMissingAsync<TEntity>(
        List<TEntity> known, string name, string @namespace, CancellationToken token)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        if (known.Exists(entity => entity.Name() == name))
            return;
        if (await client.GetAsync<TEntity>(name, @namespace, token) is { } found)
            known.Add(found);
    }
}
