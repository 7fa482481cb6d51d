namespace Kv.Operator.Clusters.Model;

/// <summary>A Kubernetes node and its zone, which is empty if unknown.</summary>
public sealed record Place(string Node, string Zone);

/// <summary>The nodes and zones in which a pod must not run, each as a comma-separated list of names. The lists are
/// strings rather than collections, so that two actions with the same names compare as equal.</summary>
public sealed record AvoidedPlaces(string Nodes, string Zones)
{
    /// <summary>Whether the nodes are avoided for no other reason than that each already runs another member, which
    /// will stay there.</summary>
    public bool AreFull { get; init; }
}
