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

/// <summary>Creates and maintains a standby's volume, and the pod that replays the source cluster's archive onto that
/// volume. This class never deletes a volume; only <see cref="StandbyMover"/> does.</summary>
internal sealed class StandbyKeeper(IKubernetesClient client, TimeProvider clock)
{
    private readonly ToolPodKeeper _pods = new(client, clock);

    /// <summary>Creates the claim for a standby's volume. The claim is annotated as fenced, so that no rule starts a
    /// member on it. The claim is also annotated as holding data, which keeps an operator before 10.4.0 from forming an
    /// empty cluster beside it.</summary>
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

    /// <summary>Creates the standby's pod on the volume of <paramref name="member"/>, or replaces the pod if it is
    /// outdated. The result has the pod, and any problem that keeps the wanted pod from running.</summary>
    public async Task<KeptPod> KeepAsync(ClusterLayout layout, string member, CancellationToken token)
    {
        V1Pod[] pods = await _pods.ListAsync(layout, StandbyPod.LabelOf(layout), token);
        V1Pod? running = ToolPodKeeper.LiveOf(layout, pods).FirstOrDefault();
        if (layout.Spec.Standby is null)
        {
            const string Advice = "spec.standby was removed. Set it again, or promote the standby with a KvRestore.";
            return new KeptPod { Predecessor = running, Problem = Assessment.Problem(Reasons.InvalidSpec, Advice) };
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

    /// <summary>Raises the size that a bound claim requests, if the spec asks for a larger volume.</summary>
    public async Task GrowAsync(ClusterLayout layout, V1PersistentVolumeClaim claim, CancellationToken token)
    {
        if (claim.Status.Phase != "Bound" || claim.Spec.Resources!.Requests!["storage"].RoundUp() >= layout.VolumeBytes)
            return;
        V1PersistentVolumeClaim larger = KubernetesJson.Clone(claim);
        larger.Spec.Resources!.Requests!["storage"] = new ExactQuantity(layout.Spec.Storage.Size);
        await client.PatchAsync(claim, larger, token);
    }

    /// <summary>Deletes the standby's pod and all trial pods, which test whether the standby's future members could
    /// start.</summary>
    public async Task StopAsync(ClusterLayout layout, CancellationToken token)
    {
        await _pods.StopAsync(layout, StandbyPod.LabelOf(layout), token);
        await _pods.StopAsync(layout, StandbyPod.TrialLabelOf(layout), token);
    }

    /// <summary>Returns a fingerprint of the Secrets with which the standby's pod reads and decrypts the source
    /// cluster's backup. The pod is replaced when the fingerprint changes.</summary>
    private async Task<string> FingerprintAsync(ClusterLayout layout, CancellationToken token)
    {
        string?[] secretNames =
            [StoreAccess.Of(layout.Spec.Standby!.Destination).Secret, StandbyPod.IdentityOf(layout)];
        string fingerprints = "";
        foreach (string name in secretNames.OfType<string>())
            fingerprints += (await client.GetAsync<V1Secret>(name, layout.Namespace, token))?.Fingerprint();
        return fingerprints;
    }
}
