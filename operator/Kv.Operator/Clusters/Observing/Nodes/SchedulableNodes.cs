using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Observing.Nodes;

/// <summary>Finds the nodes that would accept a pod, according to their state, taints and labels. Whether a node has
/// room for the pod is not checked, because only the scheduler knows that. All KvClusters share one cached list of the
/// nodes, because there may be thousands of nodes.</summary>
internal sealed class SchedulableNodes(IKubernetesClient client, TimeProvider clock)
{
    private const int PageSize = 100;

    private volatile Listing? _last;

    /// <summary>Returns the nodes that would accept the pod; null if the nodes cannot be listed.</summary>
    /// <param name="ageMax">The cached list of nodes is read again if it is at least this old.</param>
    public async Task<IReadOnlyList<Place>?> ForAsync(
        V1PodSpec pod, TimeSpan ageMax, CancellationToken cancellationToken)
    {
        Listing? listing = _last;
        if (listing is null || clock.GetElapsedTime(listing.At) >= ageMax)
            _last = listing = new Listing(await ListAsync(cancellationToken), clock.GetTimestamp());
        return listing.Nodes?.Where(node => Accepts(node, pod)).Select(node => node.Place).ToArray();
    }

    private static bool Accepts(Node node, V1PodSpec pod) =>
        pod.NodeSelector?.All(node.Labels.Contains) != false &&
        node.Taints.All(taint => pod.Tolerations?.Any(toleration => Tolerates(toleration, taint)) == true);

    /// <summary>Whether a pod with this toleration can be scheduled on a node with this taint, and can stay
    /// there.</summary>
    private static bool Tolerates(V1Toleration toleration, V1Taint taint)
    {
        // A toleration with a time limit does not count, because the pod would be evicted when that time is over.
        if (taint.Effect == "NoExecute" && toleration.TolerationSeconds is not null)
            return false;

        bool matchesEffect = string.IsNullOrEmpty(toleration.Effect) || toleration.Effect == taint.Effect;
        bool matchesKey = string.IsNullOrEmpty(toleration.Key) || toleration.Key == taint.Key;
        bool matchesValue = toleration.OperatorProperty == "Exists" || (toleration.Value ?? "") == (taint.Value ?? "");
        return matchesEffect && matchesKey && matchesValue;
    }

    /// <summary>Lists the Kubernetes nodes that are neither cordoned nor down, page by page. Returns null if the API
    /// server fails or refuses the request.</summary>
    private async Task<List<Node>?> ListAsync(CancellationToken cancellationToken)
    {
        var nodes = new List<Node>();
        var options = new ListOptions { Limit = PageSize };
        try
        {
            do
            {
                KubernetesList<V1Node> page = await client.ListPageAsync<V1Node>(options, cancellationToken);
                nodes.AddRange(page.Items
                    .Where(node => node.Spec?.Unschedulable != true && NodeHealth.DownSince(node) is null)
                    .Select(Summarize));
                options = options with { Continue = page.Metadata.ContinueProperty };
            }
            while (!string.IsNullOrEmpty(options.Continue));
            return nodes;
        }
        catch (KubernetesException)
        {
            // An operator that is limited to a namespace may not list nodes, and repairs must not depend on the list.
            return null;
        }
    }

    private static Node Summarize(V1Node node) => new(
        new Place(node.Name(), node.GetLabel(NodeZones.ZoneLabel) ?? ""),
        node.Metadata.Labels ?? new Dictionary<string, string>(),
        [.. (node.Spec?.Taints ?? []).Where(taint => taint.Effect != "PreferNoSchedule")]);

    private sealed record Node(Place Place, IDictionary<string, string> Labels, V1Taint[] Taints);

    private sealed record Listing(List<Node>? Nodes, long At);
}
