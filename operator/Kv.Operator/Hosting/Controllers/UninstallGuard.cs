using System.Net;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Deletion;

namespace Kv.Operator.Hosting.Controllers;

/// <summary>Keeps the volumes of a cluster that is deleted only because its CRD is. <c>whenDeleted: Delete</c> is
/// consent for deleting that cluster, not for uninstalling the operator.</summary>
internal sealed class UninstallGuard(IKubernetesClient client, IEntityFinalizer<V1KvCluster> cleanup)
    : IEntityFinalizer<V1KvCluster>
{
    public async Task<ReconciliationResult<V1KvCluster>> FinalizeAsync(
        V1KvCluster entity, CancellationToken cancellationToken)
    {
        if (entity.Spec.Storage.Retention.WhenDeleted == VolumeRetention.Delete &&
            await IsUninstallAsync(entity, cancellationToken))
        {
            V1KvCluster changed = KubernetesJson.Clone(entity);
            changed.Spec.Storage.Retention.WhenDeleted = VolumeRetention.Retain;
            entity = await client.PatchAsync(entity, changed, cancellationToken);
        }

        return await cleanup.FinalizeAsync(entity, cancellationToken);
    }

    private async Task<bool> IsUninstallAsync(V1KvCluster cluster, CancellationToken cancellationToken)
    {
        try
        {
            return await DeletionProbe.AskAsync(client, cluster, cancellationToken) == DeletionScope.Definition;
        }
        catch (KubernetesException exception)
            when (exception.IsForbidden || exception.Code == HttpStatusCode.BadRequest)
        {
            return false; // A hand-written role or a webhook may forbid the probe. Deleting must still work.
        }
    }
}
