using System.Collections.Concurrent;
using k8s.Models;
using Kv.Kubernetes;

namespace Kv.Operator.Nodes;

/// <summary>Finds the zone of a pod. Newer API servers put the zone label on the pod; otherwise it is read from the
/// Node and cached. Without permission to read Nodes, the zone is unknown.</summary>
public sealed class NodeZones(IKubernetesClient client, TimeProvider clock)
{
    internal const string ZoneLabel = "topology.kubernetes.io/zone";
    private const int NodesMax = 10_000;

    /// <summary>Entries expire because a Node recreated under the same name may be in another zone.</summary>
    private static readonly TimeSpan KeptFor = TimeSpan.FromHours(1);

    private readonly ConcurrentDictionary<string, Known> _known = new();

    internal SchedulableNodes Schedulable { get; } = new(client, clock);

    /// <summary>Empty if the zone is unknown or the pod is not scheduled yet.</summary>
    public async Task<string> OfAsync(V1Pod pod, CancellationToken cancellationToken)
    {
        if (pod.GetLabel(ZoneLabel) is { } reported)
            return reported;
        if (string.IsNullOrEmpty(pod.Spec.NodeName))
            return "";
        if (_known.TryGetValue(pod.Spec.NodeName, out Known? known) && clock.GetElapsedTime(known.At) < KeptFor)
            return known.Zone;

        string zone = await AskAsync(pod.Spec.NodeName, cancellationToken);
        if (_known.Count >= NodesMax)
            _known.Clear();
        _known[pod.Spec.NodeName] = new Known(zone, clock.GetTimestamp());
        return zone;
    }

    private async Task<string> AskAsync(string node, CancellationToken cancellationToken)
    {
        try
        {
            V1Node? found = await client.GetAsync<V1Node>(node, cancellationToken: cancellationToken);
            return found?.GetLabel(ZoneLabel) ?? "";
        }
        catch (KubernetesException refused) when (refused.IsForbidden)
        {
            return "";
        }
    }

    private sealed record Known(string Zone, long At);
}
