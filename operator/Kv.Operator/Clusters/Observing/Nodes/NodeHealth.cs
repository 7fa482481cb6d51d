using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;

namespace Kv.Operator.Clusters.Observing.Nodes;

/// <summary>Adds to a pod since when its Kubernetes node is down, and whether that node is cordoned. The node of a
/// ready pod is not looked up, which saves a request for each healthy member.</summary>
internal sealed class NodeHealth(IKubernetesClient client, TimeProvider clock)
{
    private static readonly TimeSpan TerminationSlack = TimeSpan.FromMinutes(1);

    /// <summary>Returns the time since which a Kubernetes node has not been ready; null if the node is ready, or has no
    /// condition Ready.</summary>
    public static DateTimeOffset? DownSince(V1Node node) =>
        node.Status?.Conditions?.FirstOrDefault(each => each is { Type: "Ready", Status: not "True" }) is { } down
            ? ObservedStateReader.TimeOf(down.LastTransitionTime)
            : null;

    /// <summary>Returns the pod with the time since which its Kubernetes node is down, and with whether that node is
    /// cordoned, so that the planner can decide to replace the member. A pod that has no node, or is ready and not
    /// terminating, is returned unchanged.</summary>
    public async Task<ObservedPod> AddAsync(ObservedPod observed, V1Pod pod, CancellationToken cancellationToken)
    {
        if (observed is { Node: "" } or { IsTerminating: false, ReadySince: not null })
            return observed;
        if (await FindAsync(observed.Node, cancellationToken) is { } node)
            return observed with { NodeDownSince = DownSince(node), IsNodeCordoned = node.Spec?.Unschedulable == true };

        // The Node is gone or the operator may not read it. The only sign of a dead node is then a pod that is still
        // terminating well after its grace period.
        DateTimeOffset due = ObservedStateReader.TimeOf(pod.DeletionTimestamp());
        return observed.IsTerminating && clock.GetUtcNow() - due >= TerminationSlack
            ? observed with { NodeDownSince = due }
            : observed;
    }

    /// <summary>Reads a Kubernetes node. Returns null if the node does not exist, or if the operator may not read
    /// it.</summary>
    private async Task<V1Node?> FindAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetAsync<V1Node>(name, cancellationToken: cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            return null;
        }
    }
}
