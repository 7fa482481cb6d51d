using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;

namespace Kv.Operator.Objects;

/// <summary>Builds a member's PersistentVolumeClaim. It has no owner reference, so garbage collection never deletes it;
/// the operator does, once that is safe.</summary>
public static class MemberVolume
{
    public static V1PersistentVolumeClaim Build(ClusterLayout layout, string member)
    {
        Dictionary<string, string> labels = layout.Labels();
        labels[Names.Member] = member;
        return new V1PersistentVolumeClaim
        {
            Metadata = new V1ObjectMeta
            {
                Name = ClusterLayout.VolumeNameOf(member),
                NamespaceProperty = layout.Namespace,
                Labels = labels,
                Annotations = new Dictionary<string, string> { [Names.ClusterUid] = layout.Uid },
            },
            Spec = new V1PersistentVolumeClaimSpec
            {
                AccessModes = ["ReadWriteOnce"],
                StorageClassName = layout.Spec.Storage.StorageClassName,
                Resources = new V1VolumeResourceRequirements
                {
                    Requests = new Dictionary<string, ResourceQuantity>
                    {
                        ["storage"] = new ExactQuantity(layout.Spec.Storage.Size),
                    },
                },
            },
        };
    }
}
