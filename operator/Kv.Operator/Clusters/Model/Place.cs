namespace Kv.Operator.Clusters.Model;

/// <summary>A Kubernetes node and its zone, which is empty if unknown.</summary>
public sealed record Place(string Node, string Zone);

/// <summary>Comma-separated names. They are strings so that equal actions compare as equal.</summary>
public sealed record AvoidedPlaces(string Nodes, string Zones)
{
    /// <summary>Whether the nodes are avoided only because of the members that stay on them.</summary>
    public bool AreFull { get; init; }
}
