using System.Net;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Deletion;

namespace Kv.Operator.Hosting.Controllers;

/// <summary>Keeps the volumes of a cluster that is being deleted only because the KvCluster CRD is being deleted. With
/// <c>whenDeleted: Delete</c>, a user agrees to lose the volumes when that one cluster is deleted, but not when the
/// operator is uninstalled.</summary>
internal sealed class UninstallGuard(IKubernetesClient client, IEntityFinalizer<V1KvCluster> cleanup)
    : IEntityFinalizer<V1KvCluster>
{
    /// <summary>Runs the cleanup of a cluster that is being deleted. If the cluster goes only because the KvCluster CRD
    /// is being deleted, its retention policy is first changed to Retain, so that uninstalling the operator deletes no
    /// volumes.</summary>
    public async Task<ReconciliationResult<V1KvCluster>> FinalizeAsync(
        V1KvCluster entity, CancellationToken cancellationToken)
    {
        if (entity.Spec.Storage.Retention.WhenDeleted != VolumeRetention.Delete)
            return await cleanup.FinalizeAsync(entity, cancellationToken);

        bool isUninstall = await IsUninstallAsync(entity, cancellationToken);
        if (isUninstall)
        {
            V1KvCluster changed = KubernetesJson.Clone(entity);
            changed.Spec.Storage.Retention.WhenDeleted = VolumeRetention.Retain;
            entity = await client.PatchAsync(entity, changed, cancellationToken);
        }

        return await cleanup.FinalizeAsync(entity, cancellationToken);
    }

    /// <summary>Asks the API server whether the KvCluster CRD itself is being deleted, and not just this
    /// cluster.</summary>
    private async Task<bool> IsUninstallAsync(V1KvCluster cluster, CancellationToken cancellationToken)
    {
        try
        {
            return await DeletionProbe.AskAsync(client, cluster, cancellationToken) == DeletionScope.Definition;
        }
        catch (KubernetesException exception)
            when (exception.IsForbidden || exception.Code == HttpStatusCode.BadRequest)
        {
            // A hand-written role or a webhook may forbid the request that tests whether the CRD is being deleted.
            // The deletion is then treated as an ordinary one, because deleting a cluster must still work.
            return false;
        }
    }
}
