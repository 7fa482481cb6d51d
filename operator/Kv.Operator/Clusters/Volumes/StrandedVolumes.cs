using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Nodes;

namespace Kv.Operator.Clusters.Volumes;

/// <summary>Detects local volumes whose Kubernetes node was deleted. Their claims stay bound, and the scheduler only
/// reports that no node fits, which also has many temporary causes.</summary>
internal sealed class StrandedVolumes(IKubernetesClient client, TimeProvider clock)
{
    private const string NameField = "metadata.name";
    private const string SelectedNode = "volume.kubernetes.io/selected-node";

    /// <summary>A rebooting machine's Node object may disappear for a while and then return with its disk.</summary>
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(5);

    /// <summary>Whether a pending pod's volume is permanently unreachable from all nodes; null if the operator lacks
    /// permission to check. If its nodes exist but are all down, also returns since when.</summary>
    public async Task<(bool? IsStranded, DateTimeOffset? DownSince)> FindAsync(
        ObservedPod observed, V1Pod pod, V1PersistentVolumeClaim? claim, CancellationToken cancellationToken)
    {
        V1PodCondition? scheduled = pod.Status.Conditions?.FirstOrDefault(each => each.Type == "PodScheduled");
        bool mayBeStranded = observed.Problem == PodProblem.Unschedulable &&
            claim?.Spec.VolumeName is { Length: > 0 } &&
            scheduled?.LastTransitionTime is { } since && clock.GetUtcNow().UtcDateTime - since >= WaitTimeout;
        return mayBeStranded ? await FindAsync(claim!, cancellationToken) : (false, null);
    }

    /// <summary>The same for a claim, whatever its pod does.</summary>
    public async Task<(bool? IsStranded, DateTimeOffset? DownSince)> FindAsync(
        V1PersistentVolumeClaim claim, CancellationToken cancellationToken)
    {
        if (claim.Spec.VolumeName is not { Length: > 0 } name)
            return (false, null);
        try
        {
            V1PersistentVolume? volume =
                await client.GetAsync<V1PersistentVolume>(name, cancellationToken: cancellationToken);
            V1NodeSelectorRequirement[] hosts = HostsOf(volume, claim.GetAnnotation(SelectedNode));
            var nodes = new List<V1Node>();
            foreach (V1NodeSelectorRequirement host in hosts)
            {
                foreach (string value in host.Values ?? [])
                    nodes.AddRange(await NodesAsync(host.Key, value, cancellationToken));
            }

            DateTimeOffset?[] down = [.. nodes.Select(NodeHealth.DownSince)];
            return (hosts.Length > 0 && nodes.Count == 0, down.All(each => each is not null) ? down.Max() : null);
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            return (null, null);
        }
    }

    /// <summary>Whether the volume's data is on a node's own disk.</summary>
    public static bool IsLocal(V1PersistentVolume? volume, V1PersistentVolumeClaim claim) =>
        volume?.Spec.HostPath is not null || HostsOf(volume, claim.GetAnnotation(SelectedNode)).Length > 0;

    /// <summary>The requirements that pin a volume to named nodes; empty if other nodes can reach it too.</summary>
    private static V1NodeSelectorRequirement[] HostsOf(V1PersistentVolume? volume, string? selectedNode)
    {
        IList<V1NodeSelectorTerm> terms = volume?.Spec.NodeAffinity?.Required?.NodeSelectorTerms ?? [];
        V1NodeSelectorRequirement[] named =
        [
            .. terms.SelectMany(term => (term.MatchExpressions ?? []).Concat(term.MatchFields ?? [])
                .Where(each => each.OperatorProperty == "In" && NamesNode(each, selectedNode)).Take(1)),
        ];
        return named.Length == terms.Count ? named : [];
    }

    /// <summary>Each CSI driver has its own topology key. Zones and racks do not count: their volumes outlive their
    /// last node.</summary>
    private static bool NamesNode(V1NodeSelectorRequirement requirement, string? selectedNode) =>
        requirement.Key.Split('/')[^1] is "hostname" or "node" or "nodename" or "nodeid" or NameField ||
        (requirement.Values is [{ } only] && only == selectedNode);

    /// <summary>A node that has just registered again lacks the driver's label, so its name counts too.</summary>
    private async Task<IList<V1Node>> NodesAsync(string key, string value, CancellationToken cancellationToken)
    {
        IList<V1Node> labelled = key == NameField
            ? []
            : await client.ListAsync<V1Node>(labelSelector: $"{key}={value}", cancellationToken: cancellationToken);
        return labelled.Count == 0
            && await client.GetAsync<V1Node>(value, cancellationToken: cancellationToken) is { } named
            ? [named]
            : labelled;
    }
}
