using k8s.Models;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Sites.Standbys;

/// <summary>Builds the standby's pod, which replays the source cluster's archive. The pod has the image, the resources
/// and the volumes of the member that starts first when the standby is promoted, so a running pod proves that this
/// member can be scheduled.</summary>
public static class StandbyPod
{
    /// <summary>The key of the label that identifies a standby's pod. The label's value is the cluster's
    /// name.</summary>
    public const string Label = "kvoperator.io/standby";

    /// <summary>The key of the label that identifies trial pods, which test whether a standby's future members can be
    /// scheduled.</summary>
    public const string TrialLabel = "kvoperator.io/standby-trial";

    public const string Container = "standby";

    /// <summary>Builds the standby's pod. The pod has the image and the resources of the member that will start on the
    /// standby's volume if the standby is promoted.</summary>
    /// <param name="member">The name of the future member whose volume the pod fills.</param>
    /// <param name="secrets">A fingerprint of the Secrets that the pod uses. The pod reads them only at its start, so
    /// it must be replaced when the fingerprint changes.</param>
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

    /// <summary>Whether the pod mounts the data volume of the given member.</summary>
    internal static bool Uses(V1Pod pod, string member) =>
        pod.Spec.Volumes.Any(each => each.PersistentVolumeClaim?.ClaimName == ClusterLayout.VolumeNameOf(member));

    internal static ToolLabel LabelOf(ClusterLayout layout) => new(Label, layout.Name);

    /// <summary>Returns the name of the Secret with the private key that decrypts the source's archive.</summary>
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
