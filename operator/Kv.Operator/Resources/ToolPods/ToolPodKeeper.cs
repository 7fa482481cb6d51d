using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Resources.ToolPods;

/// <summary>Keeps one pod of a long-lived tool running with the wanted settings. It replaces a pod that has ended or
/// has lost its node. A pod that works stays until its successor works. If the two cannot run at once, it stays until
/// nothing is known to stop the successor.</summary>
internal sealed class ToolPodKeeper(IKubernetesClient client, TimeProvider clock)
{
    /// <summary>A pod that has not ended so long after its grace period is on a node that does not respond.</summary>
    private static readonly TimeSpan TerminatingMax = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan PendingMax = TimeSpan.FromMinutes(1);

    private DateTime Now => clock.GetUtcNow().UtcDateTime;

    /// <summary>The pods with that label, of any owner, the oldest first.</summary>
    public async Task<V1Pod[]> ListAsync(ClusterLayout layout, ToolLabel label, CancellationToken token) =>
    [
        .. (await client.ListAsync<V1Pod>(layout.Namespace, label.Selector, token))
            .OrderBy(pod => pod.CreationTimestamp()),
    ];

    public static V1Pod[] LiveOf(ClusterLayout layout, IEnumerable<V1Pod> pods) =>
        [.. pods.Where(pod => pod.IsOwnedBy(layout.Cluster) && pod.DeletionTimestamp() is null)];

    public async Task StopAsync(ClusterLayout layout, ToolLabel label, CancellationToken token)
    {
        foreach (V1Pod pod in LiveOf(layout, await ListAsync(layout, label, token)))
            await client.DeleteAsync(pod, token);
    }

    /// <param name="pods">From <see cref="ListAsync"/>.</param>
    public async Task<KeptPod> KeepAsync(ClusterLayout layout, WantedPod wanted, V1Pod[] pods, CancellationToken token)
    {
        V1Pod[] live = LiveOf(layout, pods);
        V1Pod[] alive = [.. live.Where(pod => !ToolPodHealth.IsDead(pod, wanted.Container, Now))];
        V1Pod? current = Array.Find(alive, wanted.IsMetBy);

        // Only the oldest is known to have worked: it would be gone if a later one had.
        bool IsEarlier(V1Pod pod) => pod != current && !(pod.CreationTimestamp() > current?.CreationTimestamp());
        V1Pod? predecessor = Array.Find(alive, pod => IsEarlier(pod) && Runs(pod, wanted));
        if (predecessor is not null && IsCrowdedOut(current, predecessor))
            predecessor = null;
        foreach (V1Pod pod in live.Where(pod => pod != current && pod != predecessor))
            await client.DeleteAsync(pod, token);

        if (current is not null)
            return new KeptPod { Current = current, Predecessor = predecessor, Problem = ProblemOf(current, wanted) };
        if (await wanted.FindProblemAsync() is { } problem)
            return new KeptPod { Predecessor = predecessor, Problem = problem };
        try
        {
            return await ReplaceAsync(layout, wanted, predecessor, pods, token);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            string text = $"The API server rejected the {wanted.Container}'s pod: {exception.Status.Message}";
            return new KeptPod { Predecessor = predecessor, Problem = Assessment.Problem("NotAllowed", text) };
        }
    }

    private static Assessment? ProblemOf(V1Pod pod, WantedPod wanted) =>
        ToolPodHealth.ProblemOf(pod, wanted.Container, wanted.ResourcesField);

    private static bool Runs(V1Pod pod, WantedPod wanted) =>
        !string.IsNullOrEmpty(pod.Status.PodIP) && ProblemOf(pod, wanted) is null;

    private async Task<KeptPod> ReplaceAsync(
        ClusterLayout layout, WantedPod wanted, V1Pod? predecessor, V1Pod[] pods, CancellationToken token)
    {
        bool fitsBeside = await ChooseResourcesAsync(wanted, predecessor, token);
        bool IsInTheWay(V1Pod pod) => !fitsBeside || !wanted.MayRunBeside(pod) || wanted.SharesClaimWith(pod);
        if (predecessor is not null && IsInTheWay(predecessor))
        {
            await client.DeleteAsync(predecessor, token);
            predecessor = null;
        }

        if (!fitsBeside)
            return new KeptPod();
        if (Array.Find(pods, wanted.MustWaitFor) is { } holder)
            return new KeptPod { Problem = DescribeWait(layout, holder) };

        // A pod on a dead node keeps its name.
        if (pods.Any(pod => pod.Name() == wanted.Pod.Name()))
            wanted.Pod.Metadata.Name = null;
        V1Pod created = await client.CreateAsync(wanted.Pod, OwnWrites.Real, token);
        return new KeptPod { Current = created, Predecessor = predecessor };
    }

    /// <summary>Gives the wanted pod the first resources that the namespace admits.</summary>
    /// <returns>False if a ResourceQuota admits it only in place of its predecessor.</returns>
    /// <exception cref="KubernetesException">It admits none.</exception>
    private async Task<bool> ChooseResourcesAsync(WantedPod wanted, V1Pod? predecessor, CancellationToken token)
    {
        var choices = new Queue<V1ResourceRequirements?>(wanted.Resources);
        while (true)
        {
            wanted.Pod.Spec.Containers[0].Resources = choices.Dequeue();
            V1Pod trial = KubernetesJson.Clone(wanted.Pod);
            trial.Metadata.Name = $"{trial.Metadata.GenerateName}next"; // A refusal must read the same in each pass.
            try
            {
                await client.CreateAsync(trial, OwnWrites.DryRun, token);
                return true;
            }
            catch (KubernetesException exception) when (!exception.IsServerFault)
            {
                if (exception.IsOverQuota && predecessor is not null)
                {
                    bool fitsAlone = await PodQuotaUsage.FitsInPlaceOfAsync(client, trial, predecessor, token);
                    if (fitsAlone)
                        return false;
                }

                if (choices.Count == 0)
                    throw;
            }
        }
    }

    /// <summary>Whether no node has room for both pods, although the same place would do for the successor.</summary>
    private bool IsCrowdedOut(V1Pod? successor, V1Pod predecessor)
    {
        V1PodCondition? scheduled = successor?.Status.Conditions?.FirstOrDefault(each => each.Type == "PodScheduled");
        if (successor is null || scheduled?.Status != "False" || !(Now - successor.CreationTimestamp() > PendingMax))
            return false;

        static string NeedsOf(V1Pod pod) => KubernetesJson.Serialize(new V1PodSpec
        {
            Containers = [.. pod.Spec.Containers.Select(each => new V1Container { Resources = each.Resources })],
            NodeSelector = pod.Spec.NodeSelector,
            Affinity = pod.Spec.Affinity,
            Tolerations = pod.Spec.Tolerations,
        });
        return NeedsOf(successor) == NeedsOf(predecessor) && !IsCordoned(scheduled);
    }

    // The predecessor's own node may be one that takes no new pods.
    private static bool IsCordoned(V1PodCondition scheduled) =>
        scheduled.Message?.Contains("were unschedulable", StringComparison.Ordinal) == true;

    private Assessment? DescribeWait(ClusterLayout layout, V1Pod holder)
    {
        string delete = $"kubectl delete pod {holder.Name()} -n {holder.Namespace()}";
        string? cause = holder.DeletionTimestamp() switch
        {
            null when !holder.IsOwnedBy(layout.Cluster) => $"belongs to another owner. Run: {delete}",
            { } due when Now - due > TerminatingMax =>
                $"does not end. If its node {holder.Spec.NodeName} is off, run: {delete} --force",
            _ => null,
        };
        return cause is null
            ? null
            : Assessment.Problem("PodNotRunning", $"The pod {holder.Name()} has the volume, and {cause}");
    }
}
