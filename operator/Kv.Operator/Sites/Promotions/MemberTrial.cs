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

/// <summary>Finds out whether a standby's site can schedule every member, and has the images, volumes and variables
/// that the spec adds to the members' pods. Only the scheduler and a kubelet can tell, so one <see cref="TrialPod"/> is
/// created for each member except the first, and all of them exist at the same time. The trial is repeated after each
/// change of the members' template or number, and for each request to promote the standby.</summary>
internal sealed class MemberTrial(IKubernetesClient client, TimeProvider clock)
{
    private const string Skip = "kvoperator.io/skip-standby-trial";

    private static readonly TimeSpan RetryPause = TimeSpan.FromMinutes(5);

    private readonly ToolPodKeeper _pods = new(client, clock);

    /// <summary>Advances the trial that checks whether a standby could start all its members once it is promoted. The
    /// trial creates a stand-in pod for each further member, and deletes those pods once all have come far enough.
    /// </summary>
    /// <returns>A message that names a trial pod which has not started, with the cause if that is known. Null if the
    /// trial has passed, or if no trial is needed.</returns>
    public async Task<string?> RunAsync(
        ClusterLayout layout, PlanContext view, ReportingStandby standby, CancellationToken token)
    {
        string[] names = NamesOf(layout);
        string? restoreUid = layout.Cluster.Status.Standby?.RestoreUid;

        // A passed trial is noted in an annotation of the standby's pod. The note counts only for the same member
        // settings, the same number of pods, and the same request for a promotion.
        var record = new TrialRecord(
            standby.Pod, "template", ShortHash.Of($"{MemberPod.HashOf(layout)} {names.Length} {restoreUid}"));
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

        // New trial pods wait until the outdated pods are gone, because a terminating pod still holds its place on a
        // node and its share of a quota.
        if (found.Length > current.Length)
            return Describe(names[0], cause: null);
        string[] missing = [.. names.Except(current.Select(pod => pod.Name()))];
        if (missing.Length > 0)
            return await CreateAsync(layout, view, standby.Member, missing, record.Hash, token);
        if (Array.Find(current, pod => !HasPassed(pod, layout)) is { } waiting)
            return Describe(waiting.Name(), PullError.Of(waiting) ?? CauseOf(waiting.Status));

        await record.NotePassAsync(client, token);
        await _pods.StopAsync(layout, StandbyPod.TrialLabelOf(layout), token);
        return null;
    }

    /// <summary>Returns the names of the trial pods, which test whether a standby's future members could start: one for
    /// each member except the first. A cluster with a single member gets a trial pod only if its spec adds something to
    /// the pod. There are none if an annotation turns the trial off.</summary>
    private static string[] NamesOf(ClusterLayout layout)
    {
        if (layout.Cluster.GetAnnotation(Skip) == "true")
            return [];
        int count = Math.Max(layout.Spec.Replicas - 1, HasAdditions(layout.Spec) ? 1 : 0);
        string first = $"{layout.Name}-standby-trial";
        return [.. Enumerable.Range(1, count).Select(number => number == 1 ? first : $"{first}-{number}")];
    }

    private static string Describe(string pod, string? cause) =>
        $"The pod {pod} tests whether a member could start at this site, and has not started: " +
        $"{cause?.TrimEnd('.') ?? "if that lasts, read its events"}. To skip this test, set the annotation " +
        $"{Skip}=true on the KvCluster.";

    /// <summary>Creates the missing trial pods, which are stand-ins that test whether a standby site could start its
    /// future members.</summary>
    /// <param name="member">The name of the future member from whose pod the trial pods are derived.</param>
    /// <param name="names">The names of the trial pods to create.</param>
    /// <param name="hash">The hash of the tested settings, by which an outdated trial pod is recognized.</param>
    /// <returns>The message that says that a trial pod has not started yet, with the API server's refusal if there is
    /// one.</returns>
    private async Task<string> CreateAsync(
        ClusterLayout layout, PlanContext view, string member, string[] names, string hash, CancellationToken token)
    {
        V1Pod memberPod = MemberPod.Build(layout, member, PodStart.Succeed, "", isServing: false);
        memberPod = await new DefaultMemory(client).AddAsync(memberPod, layout, view.Observed.Volumes, token);
        foreach (string name in names)
        {
            try
            {
                V1Pod trial = TrialPod.Build(layout, KubernetesJson.Clone(memberPod), name, hash);
                await client.CreateAsync(trial, OwnWrites.Real, token);
            }
            catch (KubernetesException exception) when (exception.IsRefusal || exception.IsAlreadyExists)
            {
                return Describe(name, $"the API server rejects it: {exception.Status.Message}");
            }
        }

        return Describe(names[0], cause: null);
    }

    /// <summary>Whether a trial pod, which tests whether a future member could start, can be kept. A pod with other
    /// settings must be replaced. A failed pod is replaced too once it is five minutes old, because a kubelet may have
    /// rejected or evicted it for a temporary reason.</summary>
    /// <param name="hash">The hash of the settings that the trial must test now.</param>
    private bool IsCurrent(V1Pod trial, string hash)
    {
        TimeSpan? age = clock.GetUtcNow().UtcDateTime - trial.CreationTimestamp();
        bool isRetryDue = trial.Status.Phase == "Failed" && age > RetryPause;
        return trial.GetAnnotation(Names.TemplateHash) == hash && !isRetryDue;
    }

    /// <summary>Whether the spec gives the members variables, a JWT key, containers or volumes that the standby's own
    /// pod does not test.</summary>
    private static bool HasAdditions(KvClusterSpec spec)
    {
        if (spec.Env is { Count: > 0 } || spec.Auth?.Jwt is not null)
            return true;
        return spec.Pod is { Containers.Count: > 0 } or { InitContainers.Count: > 0 } or { Volumes.Count: > 0 };
    }

    /// <summary>Whether a trial pod, which stands in for a future member of a standby site, has shown that the member
    /// could start. If the spec adds containers, volumes or variables, the runtime must have set up every
    /// container.</summary>
    private static bool HasPassed(V1Pod trial, ClusterLayout layout)
    {
        if (HasAdditions(layout.Spec))
            return trial.Status.ContainerStatuses is [_, ..] containers && containers.All(HasPassed);

        // The spec adds nothing to the members' pods, so the standby's own pod has already tested everything except
        // scheduling. The trial pod therefore only needs to get a node.
        bool isScheduled = !string.IsNullOrEmpty(trial.Spec.NodeName);
        return isScheduled && trial.Status.Phase != "Failed";
    }

    /// <summary>Whether the container runtime has come as far as looking for the trial pod's command, which is missing
    /// on purpose. The runtime looks for it only once it has the image, the mounts and the variables. containerd has
    /// given the container an ID by then. CRI-O has not, so its error message about the missing command counts
    /// too.</summary>
    private static bool HasPassed(V1ContainerStatus container) => container.ContainerID is { Length: > 0 } ||
        container.State?.Waiting?.Message?.Contains(TrialPod.Command, StringComparison.Ordinal) == true;

    /// <summary>Returns Kubernetes' explanation of why a trial pod has not started; null if the pod's status has none.
    /// </summary>
    private static string? CauseOf(V1PodStatus? status)
    {
        if (status is null)
            return null;
        IEnumerable<string?> containerMessages = (status.ContainerStatuses ?? [])
            .Where(container => !HasPassed(container))
            .Select(container => container.State?.Waiting?.Message);
        IEnumerable<string?> conditionMessages = (status.Conditions ?? [])
            .Where(condition => condition.Type is "PodScheduled" or "Initialized")
            .Select(condition => condition.Message);
        return containerMessages.Append(status.Message).Concat(conditionMessages)
            .FirstOrDefault(message => !string.IsNullOrEmpty(message));
    }
}
