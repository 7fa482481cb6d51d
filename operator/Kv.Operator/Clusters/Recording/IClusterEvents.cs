using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Publishes Kubernetes events about the operator's decisions. An implementation never blocks its caller, and
/// may drop events instead.</summary>
public interface IClusterEvents
{
    void Publish(V1KvCluster cluster, bool isWarning, string reason, string message);

    /// <summary>Writes a routine step to the operator's log, without creating a Kubernetes event.</summary>
    void LogStep(V1KvCluster cluster, string reason, string message)
    {
    }
}
