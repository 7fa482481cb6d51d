using System.Collections.Concurrent;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Clusters.Observing.Nodes;

/// <summary>Finds the zone of a pod. Newer API servers put the zone's label on the pod. Otherwise the zone is read from
/// the pod's Node, and cached. If the operator may not read Nodes, the zone is unknown.</summary>
public sealed class NodeZones(IKubernetesClient client, TimeProvider clock)
{
    internal const string ZoneLabel = "topology.kubernetes.io/zone";
    private const int NodesMax = 10_000;

    /// <summary>The time for which a Node's zone is cached. The zone must be read again, because a Node can get its
    /// label later, or be created again in another zone.</summary>
    private static readonly TimeSpan KeptFor = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan RefusalKeptFor = TimeSpan.FromHours(1);

    private readonly ConcurrentDictionary<string, Known> _known = new();

    public FleetPace Pace { get; init; } = FleetPace.Usual;

    internal SchedulableNodes Schedulable { get; } = new(client, clock);

    /// <summary>Returns the availability zone in which a pod runs, from the pod's own label or else from its Node's
    /// label. The result is empty if the zone is unknown or the pod is not scheduled yet.</summary>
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

    /// <summary>Whether the cached zone of a pod's Node may still be used. An operator with many clusters keeps entries
    /// for longer, but not for a pod that is newer than the entry, because that pod's Node may have been created again.
    /// </summary>
    private bool IsRecent(Known known, V1Pod pod)
    {
        DateTimeOffset due = pod.CreationTimestamp() > known.At.UtcDateTime
            ? known.At + known.For
            : Pace.NextRead(pod.Spec.NodeName, known.At, known.For);
        return clock.GetUtcNow() < due;
    }

    /// <summary>Reads a Node's zone from the API server. If the Node is gone or cannot be read, the zone that was known
    /// before is kept.</summary>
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

    /// <summary>A cached zone of a Node.</summary>
    /// <param name="At">When the zone was read.</param>
    /// <param name="For">How long after that time the zone may be used without reading it again.</param>
    private sealed record Known(string Zone, DateTimeOffset At, TimeSpan For);
}
