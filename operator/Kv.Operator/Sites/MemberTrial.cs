using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Planning;
using Kv.Operator.Snapshots;
using Kv.Operator.ToolPods;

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

    private enum Stage
    {
        Unneeded,
        Missing,
        Outdated,
        Running,
        Passed,
    }

    public static ToolLabel LabelOf(ClusterLayout layout) => new(Label, layout.Name);

    /// <returns>What is known to be missing, or that the trial has not ended; null if it has passed.</returns>
    public async Task<string?> RunAsync(ClusterLayout layout, V1Pod standby, string member, CancellationToken token)
    {
        string hash = MemberPod.HashOf(layout);
        V1Pod? trial = await client.GetAsync<V1Pod>(NameOf(layout), layout.Namespace, token);
        Stage stage = StageOf(layout, standby, trial, hash);
        if (stage == Stage.Passed)
        {
            V1Pod marked = KubernetesJson.Clone(standby);
            marked.SetAnnotation(Passed, hash);
            await client.PatchAsync(standby, marked, token);
        }

        if (stage != Stage.Running && trial is not null && trial.IsOwnedBy(layout.Cluster))
            await client.DeleteAsync(trial, token);
        if (stage is Stage.Unneeded or Stage.Passed)
            return null;

        string? cause = trial is null
            ? await JobRunner.RefusalOfAsync(client.CreateAsync(
                Build(layout, member, hash), OwnWrites.Real, token))
            : PullError.Of(trial) ?? CauseOf(trial.Status);
        return $"The pod {NameOf(layout)} tries the members' images, volumes and variables, and has not started: " +
            $"{cause?.TrimEnd('.') ?? "if that lasts, read its events"}. To do without it, set the annotation " +
            $"{Skip}=true.";
    }

    private static string NameOf(ClusterLayout layout) => $"{layout.Name}-standby-trial";

    private Stage StageOf(ClusterLayout layout, V1Pod standby, V1Pod? trial, string hash)
    {
        bool isSkipped = layout.Cluster.GetAnnotation(Skip) == "true";
        if (isSkipped || !HasAdditions(layout.Spec) || standby.GetAnnotation(Passed) == hash)
            return Stage.Unneeded;
        if (trial is null)
            return Stage.Missing;
        if (trial.GetAnnotation(Names.TemplateHash) != hash)
            return Stage.Outdated;
        if (HasPassed(trial))
            return Stage.Passed;

        TimeSpan? age = clock.GetUtcNow().UtcDateTime - trial.CreationTimestamp();
        return trial.Status.Phase == "Failed" && age > RetryPause ? Stage.Outdated : Stage.Running;
    }

    private static bool HasAdditions(KvClusterSpec spec) => spec is { Env.Count: > 0 } or { Auth.Jwt: not null } ||
        spec.Pod is { Containers.Count: > 0 } or { InitContainers.Count: > 0 } or { Volumes.Count: > 0 };

    private static bool HasPassed(V1Pod trial) => trial.Status.ContainerStatuses is [_, ..] all && all.All(HasPassed);

    // The runtime looks for the command once it has the image, the mounts and the variables. containerd has given the
    // container an ID by then, but CRI-O has not.
    private static bool HasPassed(V1ContainerStatus container) => container.ContainerID is { Length: > 0 } ||
        container.State?.Waiting?.Message?.Contains(Command, StringComparison.Ordinal) == true;

    private static string? CauseOf(V1PodStatus? status) => (status?.ContainerStatuses ?? [])
        .Where(each => !HasPassed(each)).Select(each => each.State?.Waiting?.Message).Append(status?.Message)
        .Concat(status?.Conditions?.Where(each => each.Type is "PodScheduled" or "Initialized")
            .Select(each => each.Message) ?? [])
        .FirstOrDefault(each => !string.IsNullOrEmpty(each));

    internal static V1Pod Build(ClusterLayout layout, string member, string hash)
    {
        V1PodSpec real = MemberPod.Build(layout, member, PodStart.Succeed, "", isServing: false).Spec;
        V1Pod pod = ToolPod.Of(layout, ToolPod.Template(layout, LabelOf(layout), serviceAccount: null));
        pod.Metadata.Name = NameOf(layout);
        pod.SetAnnotation(Names.TemplateHash, hash);
        pod.Spec.ServiceAccountName = real.ServiceAccountName;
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
