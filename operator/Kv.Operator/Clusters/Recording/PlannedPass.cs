using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning;

namespace Kv.Operator.Clusters.Recording;

/// <summary>A reconcile pass that has chosen its action. Saving the status and carrying out the action start from this
/// state.</summary>
/// <param name="Layout">The KvCluster as it was last read or written. The next write of the status uses its resource
/// version.</param>
/// <param name="Record">The operator's decisions to save in the status. They include the decision to take the chosen
/// action.</param>
internal sealed record PlannedPass(ClusterLayout Layout, Observation Observation, Step Step, ClusterRecord Record)
{
    /// <summary>Whether the API server has refused the last attempt at the step's action.</summary>
    public bool RetriesRefusedAction { get; init; }
}
