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

    /// <summary>The last parts of the node selector keys that are known to identify a single node.</summary>
    private static readonly string[] NodeKeyNames = ["hostname", "node", "nodename", "nodeid", NameField];

    /// <summary>How long a pod must be unschedulable before the operator checks whether its volume's node was deleted.
    /// The delay exists because a rebooting machine's Node object may disappear for a while, and then return with its
    /// disk.</summary>
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(5);

    /// <summary>Checks whether a pod that has been unschedulable for some time has a local volume whose node no longer
    /// exists.</summary>
    /// <returns><c>IsStranded</c> is true if no node can reach the volume any more, and null if the operator lacks the
    /// permission to check. <c>DownSince</c> is set only if the volume's nodes exist but are all down.</returns>
    public async Task<(bool? IsStranded, DateTimeOffset? DownSince)> FindAsync(
        ObservedPod observed, V1Pod pod, V1PersistentVolumeClaim? claim, CancellationToken cancellationToken)
    {
        V1PodCondition? scheduled = pod.Status.Conditions?.FirstOrDefault(each => each.Type == "PodScheduled");
        if (observed.Problem != PodProblem.Unschedulable || claim is null)
            return (false, null);
        bool isBound = claim.Spec.VolumeName is { Length: > 0 };
        if (!isBound || scheduled?.LastTransitionTime is not { } since)
            return (false, null);
        if (clock.GetUtcNow().UtcDateTime - since < WaitTimeout)
            return (false, null);
        return await FindAsync(claim, cancellationToken);
    }

    /// <summary>Checks whether a claim is bound to a local volume whose node no longer exists, regardless of the state
    /// of any pod.</summary>
    /// <returns><c>IsStranded</c> is true if no node can reach the volume any more, and null if the operator lacks the
    /// permission to check. <c>DownSince</c> is set only if the volume's nodes exist but are all down.</returns>
    public async Task<(bool? IsStranded, DateTimeOffset? DownSince)> FindAsync(
        V1PersistentVolumeClaim claim, CancellationToken cancellationToken)
    {
        if (claim.Spec.VolumeName is not { Length: > 0 })
            return (false, null);
        try
        {
            if (await FindHomesAsync(claim, cancellationToken) is not { } nodes)
                return (false, null);

            bool isStranded = nodes.Count == 0;
            DateTimeOffset?[] downSince = [.. nodes.Select(NodeHealth.DownSince)];
            bool areAllDown = downSince.All(each => each is not null);
            return (isStranded, areAllDown ? downSince.Max() : null);
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            return (null, null);
        }
    }

    /// <summary>Explains a pod that cannot be scheduled because the node with its local volume is deleted, down or
    /// drained, and says whether and when the member is replaced. Any other pod is returned unchanged.</summary>
    /// <param name="nodeTimeout">How long a node may be down before its member is replaced.</param>
    public async Task<ObservedPod> ExplainAsync(
        ObservedPod observed, V1PersistentVolumeClaim? claim, TimeSpan nodeTimeout, CancellationToken cancellationToken)
    {
        if (observed.Problem != PodProblem.Unschedulable || claim?.Spec.VolumeName is not { Length: > 0 })
            return observed;

        IReadOnlyList<V1Node>? nodes;
        try
        {
            nodes = await FindHomesAsync(claim, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            return observed;
        }

        string afterWait = $"once its pod has waited for {(int)WaitTimeout.TotalMinutes} minutes";
        return nodes switch
        {
            [] => Explain("a node that no longer exists", $"The member is replaced {afterWait}."),
            [var node] when NodeHealth.DownSince(node) is not null => Explain(
                $"the node {node.Name()}, which is down",
                $"The member is replaced once the node has been down for {(long)nodeTimeout.TotalSeconds} seconds " +
                "(spec.repair.nodeTimeoutSeconds), if another node has room."),
            [{ Spec.Unschedulable: true } node] => Explain(
                $"the node {node.Name()}, which is cordoned",
                "The member is not replaced while that node is up, and starts again when you uncordon the node. If " +
                $"you delete the node, the member is replaced {afterWait}. To replace the member now, delete the " +
                $"PersistentVolumeClaim {claim.Name()}, but only while the other members have a quorum."),
            _ => observed,
        };

        ObservedPod Explain(string place, string advice) => observed with
        {
            ProblemText = $"it cannot be scheduled, because its volume is on {place}",
            ProblemAdvice = advice,
        };
    }

    /// <summary>Whether the volume's data is on a node's own disk.</summary>
    public static bool IsLocal(V1PersistentVolume? volume, V1PersistentVolumeClaim claim) =>
        volume?.Spec.HostPath is not null || HostsOf(volume, claim.GetAnnotation(SelectedNode)).Length > 0;

    /// <summary>Returns the existing nodes that can reach the local volume of a bound claim; null if the volume is not
    /// tied to specific nodes.</summary>
    private async Task<IReadOnlyList<V1Node>?> FindHomesAsync(
        V1PersistentVolumeClaim claim, CancellationToken cancellationToken)
    {
        V1PersistentVolume? volume =
            await client.GetAsync<V1PersistentVolume>(claim.Spec.VolumeName, cancellationToken: cancellationToken);
        V1NodeSelectorRequirement[] hosts = HostsOf(volume, claim.GetAnnotation(SelectedNode));
        if (hosts.Length == 0)
            return null;

        var nodes = new List<V1Node>();
        foreach (V1NodeSelectorRequirement host in hosts)
        {
            foreach (string value in host.Values ?? [])
                nodes.AddRange(await NodesAsync(host.Key, value, cancellationToken));
        }

        return nodes;
    }

    /// <summary>Returns the node affinity requirements that tie a volume to specific nodes, one for each term of the
    /// affinity. The result is empty if other nodes can reach the volume too.</summary>
    private static V1NodeSelectorRequirement[] HostsOf(V1PersistentVolume? volume, string? selectedNode)
    {
        IList<V1NodeSelectorTerm> terms = volume?.Spec.NodeAffinity?.Required?.NodeSelectorTerms ?? [];
        var requirements = new List<V1NodeSelectorRequirement>();
        foreach (V1NodeSelectorTerm term in terms)
        {
            V1NodeSelectorRequirement? namingNode = (term.MatchExpressions ?? [])
                .Concat(term.MatchFields ?? [])
                .FirstOrDefault(each => each.OperatorProperty == "In" && NamesNode(each, selectedNode));

            // The terms are alternatives, so a single term that names no node lets other nodes reach the volume.
            if (namingNode is null)
                return [];
            requirements.Add(namingNode);
        }

        return [.. requirements];
    }

    /// <summary>Whether a node affinity requirement selects specific nodes. Each CSI driver has its own topology key,
    /// so the method accepts several keys, and also any requirement whose only value is the node that the scheduler
    /// selected. Zones and racks do not count, because their volumes outlive their last node.</summary>
    private static bool NamesNode(V1NodeSelectorRequirement requirement, string? selectedNode)
    {
        string keyName = requirement.Key.Split('/')[^1];
        if (NodeKeyNames.Contains(keyName, StringComparer.Ordinal))
            return true;
        return requirement.Values is [{ } onlyValue] && onlyValue == selectedNode;
    }

    /// <summary>Returns the nodes that have this label. If there are none, the method looks for a node whose name is
    /// the label's value, because a node that has just registered again still lacks the CSI driver's label.</summary>
    private async Task<IList<V1Node>> NodesAsync(string key, string value, CancellationToken cancellationToken)
    {
        if (key != NameField)
        {
            IList<V1Node> labelled =
                await client.ListAsync<V1Node>(labelSelector: $"{key}={value}", cancellationToken: cancellationToken);
            if (labelled.Count > 0)
                return labelled;
        }

        V1Node? named = await client.GetAsync<V1Node>(value, cancellationToken: cancellationToken);
        if (named is null)
            return [];
        return [named];
    }
}
