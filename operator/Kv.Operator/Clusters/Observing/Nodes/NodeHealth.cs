using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;

namespace Kv.Operator.Clusters.Observing.Nodes;

/// <summary>Finds out since when a Kubernetes node is down. Nodes of ready pods are not looked up.</summary>
internal sealed class NodeHealth(IKubernetesClient client, TimeProvider clock)
{
    private static readonly TimeSpan TerminationSlack = TimeSpan.FromMinutes(1);

    public static DateTimeOffset? DownSince(V1Node node) =>
        node.Status?.Conditions?.FirstOrDefault(each => each is { Type: "Ready", Status: not "True" }) is { } down
            ? ObservedStateReader.TimeOf(down.LastTransitionTime)
            : null;

    public async Task<ObservedPod> AddAsync(ObservedPod observed, V1Pod pod, CancellationToken cancellationToken)
    {
        if (observed is { Node: "" } or { IsTerminating: false, ReadySince: not null })
            return observed;
        if (await FindAsync(observed.Node, cancellationToken) is { } node)
            return observed with { NodeDownSince = DownSince(node), IsNodeCordoned = node.Spec?.Unschedulable == true };

        // Without a Node to read, the only sign is a pod that outlives its grace period.
        DateTimeOffset due = ObservedStateReader.TimeOf(pod.DeletionTimestamp());
        return observed.IsTerminating && clock.GetUtcNow() - due >= TerminationSlack
            ? observed with { NodeDownSince = due }
            : observed;
    }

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
