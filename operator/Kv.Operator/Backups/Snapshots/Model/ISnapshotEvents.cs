using k8s.Models;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>Publishes Kubernetes events about backups and restores. Publishing never blocks, and may drop
/// events.</summary>
public interface ISnapshotEvents
{
    void Publish(k8s.IKubernetesObject<V1ObjectMeta> about, bool isWarning, string reason, string message);
}
