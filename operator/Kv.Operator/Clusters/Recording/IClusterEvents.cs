using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Publishes events about the operator's decisions. Never blocks, and may drop events.</summary>
public interface IClusterEvents
{
    void Publish(V1KvCluster cluster, bool isWarning, string reason, string message);

    /// <summary>Reports a routine step in the operator's log only.</summary>
    void LogStep(V1KvCluster cluster, string reason, string message)
    {
    }
}
