using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Planning;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Sites;

/// <summary>Finds out whether a standby's site has the images, volumes and variables that the spec adds to a member.
/// Only a kubelet can tell, so a pod asks for all of them. Its command does not exist, because a sidecar must not act
/// on a member that is not there. The standby's pod records a success.</summary>
internal sealed class MemberTrial(IKubernetesClient client, TimeProvider clock)
{
    public const string Label = "kvoperator.io/standby-trial";

    private const string Passed = "kvoperator.io/tried-template";
    private const string Skip = "kvoperator.io/skip-standby-trial";
    private const string Command = "/only-a-trial";

    private static readonly TimeSpan RetryPause = TimeSpan.FromMinutes(5);

    public static string NameOf(ClusterLayout layout) => $"{layout.Name}-standby-trial";

    /// <returns>What is known to be missing, or that the trial has not ended; null if it has passed.</returns>
    public async Task<string?> RunAsync(ClusterLayout layout, string member, CancellationToken token)
    {
        string hash = MemberPod.HashOf(layout);
        V1Pod? standby = await client.GetAsync<V1Pod>(StandbyPod.NameOf(layout), layout.Namespace, token);
        V1Pod? trial = await client.GetAsync<V1Pod>(NameOf(layout), layout.Namespace, token);
        bool isDue = HasAdditions(layout.Spec) && layout.Cluster.GetAnnotation(Skip) != "true" &&
            standby?.GetAnnotation(Passed) != hash;
        bool isCurrent = isDue && trial?.GetAnnotation(Names.TemplateHash) == hash;
        if (isCurrent && standby is not null && HasPassed(trial!))
        {
            V1Pod marked = KubernetesJson.Clone(standby);
            marked.SetAnnotation(Passed, hash);
            await client.PatchAsync(standby, marked, token);
            isDue = isCurrent = false;
        }

        bool isRetried =
            trial?.Status.Phase == "Failed" && clock.GetUtcNow().UtcDateTime - trial.CreationTimestamp() > RetryPause;
        if (trial is not null && trial.IsOwnedBy(layout.Cluster) && (!isCurrent || isRetried))
            await client.DeleteAsync(trial, token);
        string? refusal = isDue && trial is null
            ? await JobRunner.RefusalOfAsync(client.CreateAsync(
                Build(layout, member, hash), new WriteOptions { FieldManager = Names.FieldManager }, token))
            : null;
        return isDue
            ? $"The pod {NameOf(layout)} tries the members' images, volumes and variables, and has not started: " +
                $"{(refusal ?? CauseOf(trial))?.TrimEnd('.') ?? "if that lasts, read its events"}. To do " +
                $"without it, set the annotation {Skip}=true."
            : null;
    }

    private static bool HasAdditions(KvClusterSpec spec) => spec is { Env.Count: > 0 } or { Auth.Jwt: not null } ||
        spec.Pod is { Containers.Count: > 0 } or { InitContainers.Count: > 0 } or { Volumes.Count: > 0 };

    private static bool HasPassed(V1Pod trial) => trial.Status.ContainerStatuses is [_, ..] all && all.All(HasPassed);

    // The runtime looks for the command once it has the image, the mounts and the variables. containerd has given the
    // container an ID by then, but CRI-O has not.
    private static bool HasPassed(V1ContainerStatus container) => container.ContainerID is { Length: > 0 } ||
        container.State?.Waiting?.Message?.Contains(Command, StringComparison.Ordinal) == true;

    private static string? CauseOf(V1Pod? trial) => trial is null ? null : PullError.Of(trial) ?? CauseOf(trial.Status);

    private static string? CauseOf(V1PodStatus? status) => (status?.ContainerStatuses ?? [])
        .Where(each => !HasPassed(each)).Select(each => each.State?.Waiting?.Message).Append(status?.Message)
        .Concat(status?.Conditions?.Where(each => each.Type is "PodScheduled" or "Initialized")
            .Select(each => each.Message) ?? [])
        .FirstOrDefault(each => !string.IsNullOrEmpty(each));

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
            Command = [Command],
            Env = each.Env,
            EnvFrom = each.EnvFrom,
            VolumeMounts = each.VolumeMounts,
            SecurityContext = each.SecurityContext,
            Resources = each.Resources,
        })];
        return pod;
    }
}
