using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Sites;

/// <summary>Builds the pod that follows the source's archive. It has the image, the resources and the volumes of the
/// future first member, so it shows that such a member can be placed.</summary>
public static class StandbyPod
{
    /// <summary>Pod label whose value is the name of the cluster.</summary>
    public const string Label = "kvoperator.io/standby";

    public const string Container = "standby";

    /// <param name="secrets">A fingerprint of its Secrets, which it reads only at its start.</param>
    internal static V1Pod Build(ClusterLayout layout, string member, string secrets)
    {
        V1PodTemplateSpec template = FolderOf(layout).Job(
            "",
            [
                "archive", "follow", FromFlag(layout), $"--data-dir={MemberPod.DataDirectory}",
                $"--listen={layout.ListenAddress}:{ClusterLayout.MetricsPort}",
                .. layout.Spec.Standby!.Timeline is { } timeline ? new[] { $"--timeline={timeline}" } : [],
            ]).Spec.Template;
        (template.Spec!.RestartPolicy, template.Spec.TerminationGracePeriodSeconds) = ("Always", 2);
        V1Container container = template.Spec.Containers![0];
        (container.Name, container.Resources) = (Container, layout.Spec.Resources);
        (container.Image, container.ImagePullPolicy) = (layout.MemberImage, layout.PullPolicyOf(layout.MemberImage));
        container.Ports = [new V1ContainerPort { Name = "status", ContainerPort = ClusterLayout.MetricsPort }];
        container.Env!.Add(StoreAccess.FromSecret("AGE_IDENTITY", IdentityOf(layout), RestoreSource.IdentityKey));
        if (container.Env.All(each => each.Name != "POD_IP"))
            container.Env.Add(NodeVariables.FromField("POD_IP", "status.podIP"));
        container.VolumeMounts!.FirstOrDefault(each => each.MountPath == SnapshotStorage.MountPath)
            ?.ReadOnlyProperty = true;
        VolumePreparation.Mount(template.Spec, layout, member);

        template.Metadata!.Annotations = layout.Spec.PodMetadata?.Annotations;
        var pod = new V1Pod { Metadata = KubernetesJson.Clone(template.Metadata), Spec = template.Spec };
        pod.Metadata.Labels!.Remove(SnapshotNames.JobLabel);
        pod.SetLabel(Label, layout.Name);
        pod.SetAnnotation(Names.TemplateHash, ShortHash.Of(KubernetesJson.Serialize(pod) + secrets));
        (pod.Metadata.Name, pod.Metadata.NamespaceProperty) = (NameOf(layout), layout.Namespace);
        pod.Metadata.OwnerReferences = [layout.Cluster.MakeOwnerReference()];
        return pod;
    }

    internal static string NameOf(ClusterLayout layout) => $"{layout.Name}-standby";

    internal static string IdentityOf(ClusterLayout layout) =>
        layout.Spec.Standby!.IdentitySecret ?? layout.IdentitySecret;

    internal static BackupFolder FolderOf(ClusterLayout layout) =>
        new(layout, layout.Spec.Standby!.Destination) { ServiceAccountName = layout.Spec.Standby.ServiceAccountName };

    internal static string FromFlag(ClusterLayout layout) => "--from=" + SnapshotStorage.ArchiveUrlOf(
        layout, layout.Spec.Standby!.Destination, layout.Spec.Standby.Namespace, layout.Spec.Standby.Cluster);
}
