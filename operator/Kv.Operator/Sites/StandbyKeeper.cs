using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Archives;
using Kv.Operator.Objects;
using Kv.Operator.Planning;
using Kv.Operator.Reconciling;
using Kv.Operator.Snapshots;
using Kv.Operator.Volumes;

namespace Kv.Operator.Sites;

/// <summary>Keeps a standby's volume and its pod. It never deletes the volume.</summary>
internal sealed class StandbyKeeper(IKubernetesClient client)
{
    private static readonly WriteOptions Own = new() { FieldManager = Names.FieldManager };

    /// <summary>The claim is fenced, so no rule starts a member on it. It is also marked as having data, which keeps
    /// an operator before 10.4.0 from forming an empty cluster beside it.</summary>
    public Task CreateVolumeAsync(ClusterLayout layout, PlanContext view, CancellationToken cancellationToken)
    {
        V1PersistentVolumeClaim claim =
            ClusterExecutor.NewVolume(layout, view.Observed, view.Desired.MemberName(view.NextFreeSerial()));
        claim.SetLabel(Names.Retained, "true");
        claim.SetAnnotation(Names.Fenced, "0");
        claim.SetAnnotation(Names.InitializedFor, "1");
        claim.SetAnnotation(Names.Standby, "true");
        return client.CreateAsync(claim, Own, cancellationToken);
    }

    /// <returns>The pod's address, or why it does not run if that is known.</returns>
    public async Task<(string? Address, (string Reason, string Message)? Problem)> KeepAsync(
        ClusterLayout layout, ObservedVolume volume, CancellationToken token)
    {
        V1Pod? pod = await client.GetAsync<V1Pod>(StandbyPod.NameOf(layout), layout.Namespace, token);
        if (pod is not null && (!pod.IsOwnedBy(layout.Cluster) || pod.DeletionTimestamp() is not null))
            return (null, ("PodNotRunning", $"The pod {pod.Name()} is terminating, or belongs to another owner."));

        // Without its settings or its credentials, a pod that works is left alone.
        (string, string)? obstacle = layout.Spec.Standby is null
            ? ("InvalidSpec", "spec.standby was removed. Set it again, or promote the standby with a KvRestore.")
            : await new SnapshotPrerequisites(client).FindAsync(StandbyPod.FolderOf(layout), token);
        if (obstacle is not null)
            return (pod?.Status.PodIP, obstacle);

        V1Pod wanted = StandbyPod.Build(layout, volume.Member, await FingerprintAsync(layout, token));
        if (pod is null)
        {
            await new LogClaims(client).CreateAsync(layout, volume.Member, token);
            await client.CreateAsync(wanted, Own, token);
            return default;
        }

        if (pod.GetAnnotation(Names.TemplateHash) != wanted.GetAnnotation(Names.TemplateHash) ||
            pod.Status.Phase is "Failed" or "Succeeded")
        {
            await client.DeleteAsync(pod, token);
            return default;
        }

        return ArchiverKeeper.TroubleOf(pod, StandbyPod.Container, "spec.resources") is { } trouble
            ? (null, ("PodNotRunning", trouble))
            : (pod.Status.PodIP, null);
    }

    public async Task GrowAsync(ClusterLayout layout, V1PersistentVolumeClaim claim, CancellationToken token)
    {
        if (claim.Status.Phase != "Bound" || claim.Spec.Resources!.Requests!["storage"].RoundUp() >= layout.VolumeBytes)
            return;
        V1PersistentVolumeClaim larger = KubernetesJson.Clone(claim);
        larger.Spec.Resources!.Requests!["storage"] = new ExactQuantity(layout.Spec.Storage.Size);
        await client.PatchAsync(claim, larger, token);
    }

    public async Task StopAsync(ClusterLayout layout, CancellationToken token)
    {
        foreach (string name in new[] { StandbyPod.NameOf(layout), MemberTrial.NameOf(layout) })
        {
            if (await client.GetAsync<V1Pod>(name, layout.Namespace, token) is { } pod &&
                pod.IsOwnedBy(layout.Cluster) && pod.DeletionTimestamp() is null)
            {
                await client.DeleteAsync(pod, token);
            }
        }
    }

    private async Task<string> FingerprintAsync(ClusterLayout layout, CancellationToken token)
    {
        string?[] names = [StoreAccess.Of(layout.Spec.Standby!.Destination).Secret, StandbyPod.IdentityOf(layout)];
        string all = "";
        foreach (string name in names.OfType<string>())
            all += (await client.GetAsync<V1Secret>(name, layout.Namespace, token))?.Fingerprint();
        return all;
    }
}
