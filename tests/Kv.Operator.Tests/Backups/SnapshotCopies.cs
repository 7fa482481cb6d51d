using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;

namespace Kv.Operator.Tests.Backups;

/// <summary>Copies objects as Velero restores them: with labels and annotations, but without a UID, an owner or a
/// status.</summary>
internal static class SnapshotCopies
{
    /// <param name="hasRecord">False for an object as earlier releases wrote it.</param>
    public static V1KvSnapshot CopyOf(V1KvSnapshot snapshot, bool hasRecord = true)
    {
        var copy = new V1KvSnapshot { Metadata = CopyOf(snapshot.Metadata), Spec = snapshot.Spec };
        if (!hasRecord)
            copy.Metadata.Annotations?.Remove(SnapshotNames.Record);
        return copy;
    }

    public static V1ObjectMeta CopyOf(V1ObjectMeta metadata) => KubernetesJson.Clone(new V1ObjectMeta
    {
        Name = metadata.Name,
        NamespaceProperty = metadata.NamespaceProperty,
        Labels = metadata.Labels,
        Annotations = metadata.Annotations,
    });

    public static (long?, long?, string?, string?, bool?) FactsOf(V1KvSnapshot each) =>
        (each.Status.Revision, each.Status.Size, each.Status.Sha256, each.Status.Location, each.Status.Verified);
}
