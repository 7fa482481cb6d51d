using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Clusters.Acting;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Volumes;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.Pods;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Sites.Standbys;

/// <summary>Keeps a standby's volume and its pod. Only <see cref="StandbyMover"/> deletes a volume.</summary>
internal sealed class StandbyKeeper(IKubernetesClient client, TimeProvider clock)
{
    private readonly ToolPodKeeper _pods = new(client, clock);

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
        return client.CreateAsync(claim, OwnWrites.Real, cancellationToken);
    }

    public async Task<KeptPod> KeepAsync(ClusterLayout layout, string member, CancellationToken token)
    {
        V1Pod[] pods = await _pods.ListAsync(layout, StandbyPod.LabelOf(layout), token);
        V1Pod? running = ToolPodKeeper.LiveOf(layout, pods).FirstOrDefault();
        if (layout.Spec.Standby is null)
        {
            const string Cure = "spec.standby was removed. Set it again, or promote the standby with a KvRestore.";
            return new KeptPod { Predecessor = running, Problem = Assessment.Problem("InvalidSpec", Cure) };
        }

        V1Pod pod = StandbyPod.Build(layout, member, await FingerprintAsync(layout, token));
        Assessment? problem = await new SnapshotPrerequisites(client).FindAsync(StandbyPod.FolderOf(layout), token);
        var wanted = new WantedPod(pod, "spec.resources")
        {
            FindProblemAsync = () => Task.FromResult(problem),
            MayRunBeside = _ => false,
            OwnClaim = ClusterLayout.VolumeNameOf(member),
        };
        if (running is null && problem is null)
            await new LogClaims(client).CreateAsync(layout, member, token);
        KeptPod kept = await _pods.KeepAsync(layout, wanted, pods, token);
        return kept with { Problem = problem ?? kept.Problem };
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
        await _pods.StopAsync(layout, StandbyPod.LabelOf(layout), token);
        await _pods.StopAsync(layout, StandbyPod.TrialLabelOf(layout), token);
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
