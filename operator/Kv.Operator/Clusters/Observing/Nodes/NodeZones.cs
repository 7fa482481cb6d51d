using System.Collections.Concurrent;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Clusters.Observing.Nodes;

/// <summary>Finds the zone of a pod. Newer API servers put the zone label on the pod; otherwise it is read from the
/// Node and cached. Without permission to read Nodes, the zone is unknown.</summary>
public sealed class NodeZones(IKubernetesClient client, TimeProvider clock)
{
    internal const string ZoneLabel = "topology.kubernetes.io/zone";
    private const int NodesMax = 10_000;

    /// <summary>Entries expire because a Node can be labelled later, or recreated in another zone.</summary>
    private static readonly TimeSpan KeptFor = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan RefusalKeptFor = TimeSpan.FromHours(1);

    private readonly ConcurrentDictionary<string, Known> _known = new();

    public FleetPace Pace { get; init; } = FleetPace.Usual;

    internal SchedulableNodes Schedulable { get; } = new(client, clock);

    /// <summary>Empty if the zone is unknown or the pod is not scheduled yet.</summary>
    public async Task<string> OfAsync(V1Pod pod, CancellationToken cancellationToken)
    {
        if (pod.GetLabel(ZoneLabel) is { } reported)
            return reported;
        if (string.IsNullOrEmpty(pod.Spec.NodeName))
            return "";
        if (_known.TryGetValue(pod.Spec.NodeName, out Known? known) && IsRecent(known, pod))
            return known.Zone;

        known = await AskAsync(pod.Spec.NodeName, known, cancellationToken);
        if (_known.Count >= NodesMax)
            _known.Clear();
        _known[pod.Spec.NodeName] = known;
        return known.Zone;
    }

    // A pod that is newer than the entry may be on a Node that was created again.
    private bool IsRecent(Known known, V1Pod pod)
    {
        DateTimeOffset due = pod.CreationTimestamp() > known.At.UtcDateTime
            ? known.At + known.For
            : Pace.NextRead(pod.Spec.NodeName, known.At, known.For);
        return clock.GetUtcNow() < due;
    }

    // A Node that is gone or cannot be read has not moved.
    private async Task<Known> AskAsync(string node, Known? before, CancellationToken cancellationToken)
    {
        try
        {
            V1Node? found = await client.GetAsync<V1Node>(node, cancellationToken: cancellationToken);
            return new((found is null ? before?.Zone : found.GetLabel(ZoneLabel)) ?? "", clock.GetUtcNow(), KeptFor);
        }
        catch (KubernetesException exception) when (exception.IsForbidden || before is not null)
        {
            return new(before?.Zone ?? "", clock.GetUtcNow(), exception.IsForbidden ? RefusalKeptFor : KeptFor);
        }
    }

    private sealed record Known(string Zone, DateTimeOffset At, TimeSpan For);
}
