using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Resources.ToolPods;

/// <summary>Keeps one pod of a long-running helper, such as the archiver or the standby, running with the wanted
/// settings. A pod that has ended or has lost its node is replaced. When the settings change, the working pod (the
/// predecessor) stays until its successor works. If the two pods cannot run at once, the predecessor is deleted first,
/// but only when no known problem would stop the successor.</summary>
internal sealed class ToolPodKeeper(IKubernetesClient client, TimeProvider clock)
{
    /// <summary>If a deleted pod still exists this long after its grace period has ended, the pod's node is assumed not
    /// to respond.</summary>
    private static readonly TimeSpan TerminatingMax = TimeSpan.FromMinutes(1);

    /// <summary>How long a new pod may stay unschedulable before the old pod may be deleted to make room.</summary>
    private static readonly TimeSpan PendingMax = TimeSpan.FromMinutes(1);

    private DateTime Now => clock.GetUtcNow().UtcDateTime;

    /// <summary>Lists the pods in the cluster's namespace that have the label, whatever their owner, the oldest
    /// first.</summary>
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

    /// <summary>Keeps a long-running helper, such as the archiver, running. Deletes the helper's dead and superfluous
    /// pods, and creates a pod with the wanted settings if there is none and nothing stands in the way.</summary>
    /// <param name="pods">The helper's pods, as <see cref="ListAsync"/> returns them.</param>
    /// <returns>The pod with the wanted settings, the working pod with earlier settings (the predecessor) that stays
    /// until the new pod works, and any problem.</returns>
    public async Task<KeptPod> KeepAsync(ClusterLayout layout, WantedPod wanted, V1Pod[] pods, CancellationToken token)
    {
        // Pods of other owners, and pods that are being deleted, are left out. A pod is "alive" if it has neither ended
        // nor lost their node.
        V1Pod[] ownPods = LiveOf(layout, pods);
        V1Pod[] alive = [.. ownPods.Where(pod => !ToolPodHealth.IsDead(pod, wanted.Container, Now))];
        V1Pod? current = Array.Find(alive, wanted.IsMetBy);

        // The predecessor is the oldest running pod that is no newer than the current pod. Only the oldest pod is known
        // to have worked, because it would have been deleted if a later pod had worked.
        bool IsNewerThanCurrent(V1Pod pod) => pod.CreationTimestamp() > current?.CreationTimestamp();
        V1Pod? predecessor =
            Array.Find(alive, pod => pod != current && !IsNewerThanCurrent(pod) && IsRunning(pod, wanted));

        // If the old pod seems to take the room that the new pod needs on a node, it is deleted below.
        if (predecessor is not null && IsCrowdedOut(current, predecessor))
            predecessor = null;
        foreach (V1Pod pod in ownPods.Where(pod => pod != current && pod != predecessor))
            await client.DeleteAsync(pod, token);

        if (current is not null)
            return new KeptPod { Current = current, Predecessor = predecessor, Problem = ProblemOf(current, wanted) };

        Assessment? problem = await wanted.FindProblemAsync();
        if (problem is not null)
            return new KeptPod { Predecessor = predecessor, Problem = problem };
        try
        {
            return await ReplaceAsync(layout, wanted, predecessor, pods, token);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            string text = $"The API server rejected the {wanted.Container}'s pod: {exception.Status.Message}";
            return new KeptPod { Predecessor = predecessor, Problem = Assessment.Problem(Reasons.NotAllowed, text) };
        }
    }

    private static Assessment? ProblemOf(V1Pod pod, WantedPod wanted) =>
        ToolPodHealth.ProblemOf(pod, wanted.Container, wanted.ResourcesField);

    private static bool IsRunning(V1Pod pod, WantedPod wanted) =>
        !string.IsNullOrEmpty(pod.Status.PodIP) && ProblemOf(pod, wanted) is null;

    /// <summary>Creates a helper's pod with the wanted settings, after deleting its predecessor if that cannot run
    /// beside it. The creation is left to a later pass while an old pod still uses the quota or the volume that the new
    /// pod needs.</summary>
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

        // Only one pod at a time may use the helper's own claim, so an old pod that mounts it must be gone first.
        if (Array.Find(pods, wanted.MustWaitFor) is { } holder)
            return new KeptPod { Problem = DescribeWait(layout, holder) };

        // The preferred name may still be taken, for example by a pod on a dead node. Without a name, the API server
        // generates one from generateName.
        if (pods.Any(pod => pod.Name() == wanted.Pod.Name()))
            wanted.Pod.Metadata.Name = null;
        V1Pod created = await client.CreateAsync(wanted.Pod, OwnWrites.Real, token);
        return new KeptPod { Current = created, Predecessor = predecessor };
    }

    /// <summary>Tries the wanted pod's resource choices in dry runs, and gives the pod the first choice that the
    /// namespace admits.</summary>
    /// <returns>True if the pod can be created now. False if a ResourceQuota will admit the pod only after its
    /// predecessor is gone.</returns>
    /// <exception cref="KubernetesException">The namespace admits none of the choices.</exception>
    private async Task<bool> ChooseResourcesAsync(WantedPod wanted, V1Pod? predecessor, CancellationToken token)
    {
        var choices = new Queue<V1ResourceRequirements?>(wanted.Resources);
        while (true)
        {
            wanted.Pod.Spec.Containers[0].Resources = choices.Dequeue();
            V1Pod dryRunPod = KubernetesJson.Clone(wanted.Pod);

            // The dry run uses a fixed name, so that the message of a refusal is the same in each pass.
            dryRunPod.Metadata.Name = $"{dryRunPod.Metadata.GenerateName}next";
            try
            {
                await client.CreateAsync(dryRunPod, OwnWrites.DryRun, token);
                return true;
            }
            catch (KubernetesException exception) when (!exception.IsServerFault)
            {
                if (exception.IsOverQuota && predecessor is not null)
                {
                    bool fitsAlone = await PodQuotaUsage.FitsInPlaceOfAsync(client, dryRunPod, predecessor, token);
                    if (fitsAlone)
                        return false;
                }

                if (choices.Count == 0)
                    throw;
            }
        }
    }

    /// <summary>Whether a helper's new pod has been unschedulable for too long, and deleting the old pod would probably
    /// make room. That is assumed if both pods need the same resources and placement, and the scheduler reports no
    /// cordoned nodes.</summary>
    private bool IsCrowdedOut(V1Pod? successor, V1Pod predecessor)
    {
        V1PodCondition? scheduled = successor?.Status.Conditions?.FirstOrDefault(each => each.Type == "PodScheduled");
        if (successor is null || scheduled?.Status != "False")
            return false;
        bool hasWaitedTooLong = Now - successor.CreationTimestamp() > PendingMax;
        if (!hasWaitedTooLong)
            return false;

        static string SchedulingNeedsOf(V1Pod pod) => KubernetesJson.Serialize(new V1PodSpec
        {
            Containers = [.. pod.Spec.Containers.Select(each => new V1Container { Resources = each.Resources })],
            NodeSelector = pod.Spec.NodeSelector,
            Affinity = pod.Spec.Affinity,
            Tolerations = pod.Spec.Tolerations,
        });
        return SchedulingNeedsOf(successor) == SchedulingNeedsOf(predecessor) && !IsCordoned(scheduled);
    }

    // Whether the scheduler's message mentions cordoned nodes. The old pod may run on such a node, and deleting the old
    // pod would then make no room for the new pod.
    private static bool IsCordoned(V1PodCondition scheduled) =>
        scheduled.Message?.Contains("were unschedulable", StringComparison.Ordinal) == true;

    /// <summary>Describes the problem if the pod that holds the helper's volume will not go away without a user's help.
    /// Returns null if waiting is enough.</summary>
    /// <param name="holder">The old pod that still mounts the volume which the new pod needs.</param>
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
            : Assessment.Problem(Reasons.PodNotRunning, $"The pod {holder.Name()} has the volume that a new pod " +
                $"needs, and {cause}");
    }
}
