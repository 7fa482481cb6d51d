using Kv.Kubernetes;
using Kv.Kubernetes.Models;

namespace Kv.Operator.Snapshots;

/// <summary>Publishes events about snapshots. Never blocks, and may drop events.</summary>
public interface ISnapshotEvents
{
    void Publish(IKubernetesObject<V1ObjectMeta> about, bool isWarning, string reason, string message);
}
