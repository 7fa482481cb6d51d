using Kv.Operator.Access.Certificates;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Preparing;

/// <summary>The result of step 1 of a pass, from which the later steps start.</summary>
/// <param name="Layout">The KvCluster with the spec that is in force, which is the last valid spec if the present one
/// was refused.</param>
internal sealed record Preparation(ClusterLayout Layout, DesiredCluster Desired)
{
    /// <summary>The problem with a Service, a certificate or another object that all members depend on, as a blocked
    /// action or a wait; null if all those objects are in order.</summary>
    public ClusterAction? Problem { get; init; }

    /// <summary>The certificates with which the operator connects to the members; null if they could not be
    /// read.</summary>
    public ClusterCertificates? Certificates { get; init; }

    /// <summary>Whether a Service that was taken over from an adopted etcd cluster does not lead to the operator's
    /// members yet.</summary>
    public bool AwaitsAliases { get; init; }
}
