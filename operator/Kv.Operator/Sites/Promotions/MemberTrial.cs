using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Acting;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Resources;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;
using Kv.Operator.Resources.ToolPods;
using Kv.Operator.Sites.Standbys;

namespace Kv.Operator.Sites.Promotions;

/// <summary>Finds out whether a standby's site has a place for every member, and the images, volumes and variables
/// that the spec adds to them. Only the scheduler and a kubelet can tell, so a <see cref="TrialPod"/> stands in for
/// each member but the first, all at once. That is repeated after each change, and for each promotion.</summary>
internal sealed class MemberTrial(IKubernetesClient client, TimeProvider clock)
{
    private const string Skip = "kvoperator.io/skip-standby-trial";

    private static readonly TimeSpan RetryPause = TimeSpan.FromMinutes(5);

    private readonly ToolPodKeeper _pods = new(client, clock);

    /// <returns>What is known to be missing, or that the trial has not ended; null if it has passed.</returns>
    public async Task<string?> RunAsync(
        ClusterLayout layout, PlanContext view, ReportingStandby standby, CancellationToken token)
    {
        string[] names = NamesOf(layout);
        string? promotion = layout.Cluster.Status.Standby?.RestoreUid;
        var record = new TrialRecord(
            standby.Pod, "template", ShortHash.Of($"{MemberPod.HashOf(layout)} {names.Length} {promotion}"));
        if (record.HasPassed || names.Length == 0)
        {
            await _pods.StopAsync(layout, StandbyPod.TrialLabelOf(layout), token);
            return null;
        }

        V1Pod[] found = await _pods.ListAsync(layout, StandbyPod.TrialLabelOf(layout), token);
        V1Pod[] live = ToolPodKeeper.LiveOf(layout, found);
        V1Pod[] current = [.. live.Where(pod => IsCurrent(pod, record.Hash))];
        foreach (V1Pod outdated in live.Except(current))
            await client.DeleteAsync(outdated, token);

        // A pod that is ending still holds its place and its share of a quota.
        if (found.Length > current.Length)
            return Describe(names[0], cause: null);
        if (names.Except(current.Select(pod => pod.Name())).ToArray() is [_, ..] missing)
            return await CreateAsync(layout, view, standby.Member, missing, record.Hash, token);
        if (Array.Find(current, pod => !HasPassed(pod, layout)) is { } waiting)
            return Describe(waiting.Name(), PullError.Of(waiting) ?? CauseOf(waiting.Status));

        await record.NotePassAsync(client, token);
        await _pods.StopAsync(layout, StandbyPod.TrialLabelOf(layout), token);
        return null;
    }

    private static string[] NamesOf(ClusterLayout layout)
    {
        if (layout.Cluster.GetAnnotation(Skip) == "true")
            return [];
        int count = Math.Max(layout.Spec.Replicas - 1, HasAdditions(layout.Spec) ? 1 : 0);
        string first = $"{layout.Name}-standby-trial";
        return [.. Enumerable.Range(1, count).Select(number => number == 1 ? first : $"{first}-{number}")];
    }

    private static string Describe(string pod, string? cause) =>
        $"The pod {pod} tries a member's place, images, volumes and variables, and has not started: " +
        $"{cause?.TrimEnd('.') ?? "if that lasts, read its events"}. To do without it, set the annotation {Skip}=true.";

    private async Task<string> CreateAsync(
        ClusterLayout layout, PlanContext view, string member, string[] names, string hash, CancellationToken token)
    {
        V1Pod real = MemberPod.Build(layout, member, PodStart.Succeed, "", isServing: false);
        real = await new DefaultMemory(client).AddAsync(real, layout, view.Observed.Volumes, token);
        foreach (string name in names)
        {
            try
            {
                V1Pod trial = TrialPod.Build(layout, KubernetesJson.Clone(real), name, hash);
                await client.CreateAsync(trial, OwnWrites.Real, token);
            }
            catch (KubernetesException exception) when (exception.IsRefusal || exception.IsAlreadyExists)
            {
                return Describe(name, $"the API server rejects it: {exception.Status.Message}");
            }
        }

        return Describe(names[0], cause: null);
    }

    // A kubelet may have rejected or evicted the pod for a reason that has passed.
    private bool IsCurrent(V1Pod trial, string hash)
    {
        TimeSpan? age = clock.GetUtcNow().UtcDateTime - trial.CreationTimestamp();
        bool isRetryDue = trial.Status.Phase == "Failed" && age > RetryPause;
        return trial.GetAnnotation(Names.TemplateHash) == hash && !isRetryDue;
    }

    private static bool HasAdditions(KvClusterSpec spec) => spec is { Env.Count: > 0 } or { Auth.Jwt: not null } ||
        spec.Pod is { Containers.Count: > 0 } or { InitContainers.Count: > 0 } or { Volumes.Count: > 0 };

    // Without additions, the standby's own pod has shown all but the place.
    private static bool HasPassed(V1Pod trial, ClusterLayout layout) => HasAdditions(layout.Spec)
        ? trial.Status.ContainerStatuses is [_, ..] all && all.All(HasPassed)
        : trial.Spec.NodeName is { Length: > 0 } && trial.Status.Phase != "Failed";

    // The runtime looks for the command once it has the image, the mounts and the variables. containerd has given the
    // container an ID by then, but CRI-O has not.
    private static bool HasPassed(V1ContainerStatus container) => container.ContainerID is { Length: > 0 } ||
        container.State?.Waiting?.Message?.Contains(TrialPod.Command, StringComparison.Ordinal) == true;

    private static string? CauseOf(V1PodStatus? status) => (status?.ContainerStatuses ?? [])
        .Where(each => !HasPassed(each)).Select(each => each.State?.Waiting?.Message).Append(status?.Message)
        .Concat(status?.Conditions?.Where(each => each.Type is "PodScheduled" or "Initialized")
            .Select(each => each.Message) ?? [])
        .FirstOrDefault(each => !string.IsNullOrEmpty(each));
}
