using k8s.Models;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Sites.Standbys;

/// <summary>Builds the pod that follows the source's archive. It has the image, the resources and the volumes of the
/// future first member, so it shows that such a member can be placed.</summary>
public static class StandbyPod
{
    /// <summary>Pod label whose value is the name of the cluster.</summary>
    public const string Label = "kvoperator.io/standby";

    /// <summary>The label of the pods that try out the places of a standby's future members.</summary>
    public const string TrialLabel = "kvoperator.io/standby-trial";

    public const string Container = "standby";

    /// <param name="secrets">A fingerprint of its Secrets, which it reads only at its start.</param>
    internal static V1Pod Build(ClusterLayout layout, string member, string secrets)
    {
        string[] command =
        [
            "archive", "follow", FromFlag(layout), $"--data-dir={MemberPod.DataDirectory}",
            $"--listen={layout.ListenAddress}:{ClusterLayout.MetricsPort}",
            .. layout.Spec.Standby?.Timeline is { } timeline ? new[] { $"--timeline={timeline}" } : [],
        ];
        V1PodTemplateSpec template = FolderOf(layout).LongLivedPod(LabelOf(layout), Container, command);
        template.Spec.TerminationGracePeriodSeconds = 2;
        V1Container container = template.Spec.Containers[0];
        container.Resources = layout.Spec.Resources;
        container.Image = layout.MemberImage;
        container.ImagePullPolicy = layout.PullPolicyOf(layout.MemberImage);
        container.Env.Add(IdentityVariable(layout));
        container.VolumeMounts.FirstOrDefault(each => each.MountPath == SnapshotStorage.MountPath)
            ?.ReadOnlyProperty = true;
        VolumePreparation.Mount(template.Spec, layout, member);

        V1Pod pod = ToolPod.Of(layout, template, secrets);
        pod.Metadata.Name = $"{layout.Name}-standby";
        pod.Metadata.GenerateName = $"{layout.Name}-standby-";
        return pod;
    }

    /// <summary>Whether the pod has that member's volume.</summary>
    internal static bool Uses(V1Pod pod, string member) =>
        pod.Spec.Volumes.Any(each => each.PersistentVolumeClaim?.ClaimName == ClusterLayout.VolumeNameOf(member));

    internal static ToolLabel LabelOf(ClusterLayout layout) => new(Label, layout.Name);

    internal static string IdentityOf(ClusterLayout layout) =>
        layout.Spec.Standby!.IdentitySecret ?? layout.IdentitySecret;

    internal static V1EnvVar IdentityVariable(ClusterLayout layout) =>
        StoreAccess.FromSecret("AGE_IDENTITY", IdentityOf(layout), RestoreSource.IdentityKey);

    internal static BackupFolder FolderOf(ClusterLayout layout) =>
        new(layout, layout.Spec.Standby!.Destination) { ServiceAccountName = layout.Spec.Standby.ServiceAccountName };

    internal static string FromFlag(ClusterLayout layout) => "--from=" + SnapshotStorage.ArchiveUrlOf(
        layout, layout.Spec.Standby!.Destination, layout.Spec.Standby.Namespace, layout.Spec.Standby.Cluster);

    internal static ToolLabel TrialLabelOf(ClusterLayout layout) => new(TrialLabel, layout.Name);
}
