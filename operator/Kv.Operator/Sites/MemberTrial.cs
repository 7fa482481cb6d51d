using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Planning;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Sites;

/// <summary>Finds out whether a standby's site has the images, volumes and variables that the spec adds to a member.
/// Only a kubelet can tell, so a pod asks for all of them. Its command does not exist, because a sidecar must not act
/// on a member that is not there. The standby's pod records a success.</summary>
internal sealed class MemberTrial(IKubernetesClient client)
{
    public const string Label = "kvoperator.io/standby-trial";

    private const string Passed = "kvoperator.io/tried-template";

    public static string NameOf(ClusterLayout layout) => $"{layout.Name}-standby-trial";

    /// <returns>What is known to be missing, or that the trial has not ended; null if it has passed.</returns>
    public async Task<string?> RunAsync(ClusterLayout layout, string member, CancellationToken token)
    {
        string hash = MemberPod.HashOf(layout);
        V1Pod? standby = await client.GetAsync<V1Pod>(StandbyPod.NameOf(layout), layout.Namespace, token);
        V1Pod? trial = await client.GetAsync<V1Pod>(NameOf(layout), layout.Namespace, token);
        bool isDue = layout.Spec is { Pod: not null } or { Env.Count: > 0 } or { Auth.Jwt: not null } &&
            standby?.GetAnnotation(Passed) != hash;
        bool isCurrent = isDue && trial?.GetAnnotation(Names.TemplateHash) == hash;
        if (isCurrent && standby is not null && HasPassed(trial!))
        {
            V1Pod marked = KubernetesJson.Clone(standby);
            marked.SetAnnotation(Passed, hash);
            await client.PatchAsync(standby, marked, token);
            isDue = isCurrent = false;
        }

        if (trial is not null && trial.IsOwnedBy(layout.Cluster) && (!isCurrent || trial.Status.Phase == "Failed"))
            await client.DeleteAsync(trial, token);
        string? refusal = isDue && trial is null
            ? await JobRunner.RefusalOfAsync(client.CreateAsync(
                Build(layout, member, hash), new WriteOptions { FieldManager = Names.FieldManager }, token))
            : null;
        string? cause = refusal ?? trial?.Status.ContainerStatuses?.Select(each => each.State?.Waiting?.Message)
            .FirstOrDefault(each => !string.IsNullOrEmpty(each));
        return isDue
            ? $"The pod {NameOf(layout)} tries the members' images, volumes and variables, and has not started: " +
                $"{cause?.TrimEnd('.') ?? "if that lasts, read its events"}."
            : null;
    }

    // A container has an ID once the runtime has created it, with its image, mounts and variables.
    private static bool HasPassed(V1Pod trial) =>
        trial.Status.ContainerStatuses is { Count: > 0 } all && all.All(each => each.ContainerID is { Length: > 0 });

    private static V1Pod Build(ClusterLayout layout, string member, string hash)
    {
        V1PodSpec real = MemberPod.Build(layout, member, PodStart.Succeed, "", isServing: false).Spec;
        V1Job job = BackupJob.Build(layout, layout.Cluster, NameOf(layout), serviceAccount: null);
        var pod = new V1Pod { Metadata = job.Metadata, Spec = job.Spec.Template.Spec };
        pod.Metadata.Labels = job.Spec.Template.Metadata!.Labels;
        pod.Metadata.Labels!.Remove(SnapshotNames.JobLabel);
        pod.SetLabel(Label, layout.Name);
        pod.Metadata.Annotations = layout.Spec.PodMetadata?.Annotations?.ToDictionary();
        pod.SetAnnotation(Names.TemplateHash, hash);
        pod.Spec!.ServiceAccountName = real.ServiceAccountName;
        pod.Spec.Volumes = [.. real.Volumes!.Select(each =>
            each.Name is "data" or "log" ? new V1Volume { Name = each.Name, EmptyDir = new() } : each)];
        pod.Spec.Containers = [.. real.Containers!.Concat(real.InitContainers ?? []).Select(each => new V1Container
        {
            Name = each.Name,
            Image = each.Image,
            ImagePullPolicy = each.ImagePullPolicy,
            Command = ["/only-a-trial"],
            Env = each.Env,
            EnvFrom = each.EnvFrom,
            VolumeMounts = each.VolumeMounts,
            SecurityContext = each.SecurityContext,
            Resources = layout.Spec.Replicas > 1 ? each.Resources : null, // The standby holds the room of one member.
        })];
        return pod;
    }
}
