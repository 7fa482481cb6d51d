using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Restores a cluster as Velero does: the same objects with their labels and annotations, but with new UIDs,
/// no owners and no status.</summary>
internal sealed class SimulatedBackupTool(Harness world)
{
    /// <summary>Called with the old and the new UID of each restored claim.</summary>
    public Action<string, string> OnClaimRestored { get; init; } = (_, _) => { };

    /// <summary>Restores all objects onto the volumes that they had.</summary>
    public void RestoreInPlace(bool withStatus = false)
    {
        RestoreClaims(isCopy: false, _ => { });
        Restore<V1Pod>(pod => pod.Status = new V1PodStatus());
        RestoreRest(withStatus);
    }

    /// <summary>Replaces the cluster with what a restore from another namespace would leave here.</summary>
    public void RestoreCopy(bool withStatus = false)
    {
        CopyClaims("claim=default/", "claim=original/");
        RestoreRest(withStatus);
    }

    /// <summary>Replaces each claim with a copy whose home annotation differs in the given way.</summary>
    public void CopyClaims(string here, string there)
    {
        foreach (V1Pod pod in world.Api.All<V1Pod>())
            world.Api.Remove<V1Pod>(pod.Name());
        RestoreClaims(isCopy: true, claim => claim.SetAnnotation(
            Names.Home, claim.GetAnnotation(Names.Home)?.Replace(here, there, StringComparison.Ordinal)));
    }

    public void RestoreClaim(V1PersistentVolumeClaim old, bool isCopy, Action<V1PersistentVolumeClaim> change)
    {
        V1PersistentVolumeClaim restored = Restore(old, change);
        world.Members.CopyData(old.Uid(), restored.Uid(), isCopy);
        OnClaimRestored(old.Uid(), restored.Uid());
    }

    private void RestoreClaims(bool isCopy, Action<V1PersistentVolumeClaim> change)
    {
        foreach (V1PersistentVolumeClaim claim in world.Api.All<V1PersistentVolumeClaim>())
            RestoreClaim(claim, isCopy, change);
    }

    private void RestoreRest(bool withStatus)
    {
        Restore<V1Secret>(_ => { });
        Restore<V1Service>(_ => { });
        Restore<V1PodDisruptionBudget>(_ => { });
        Restore<V1NetworkPolicy>(_ => { });
        Restore<V1KvCluster>(cluster => cluster.Status = withStatus ? cluster.Status : new KvClusterStatus());
        world.Invariants.ClusterUid = world.Cluster!.Uid();
    }

    private void Restore<TEntity>(Action<TEntity> change)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        foreach (TEntity old in world.Api.All<TEntity>())
            Restore(old, change);
    }

    private TEntity Restore<TEntity>(TEntity old, Action<TEntity> change)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        TEntity restored = KubernetesJson.Clone(old);
        (restored.Metadata.Uid, restored.Metadata.OwnerReferences) = (null, null);
        change(restored);
        world.Api.Remove<TEntity>(old.Name());
        world.Api.Add(restored);
        return restored;
    }
}
