using k8s.Models;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Lets a user correct spec.bootstrap.fromSnapshot while the first member has not restored it yet. The init
/// container that restores the snapshot is not part of the template hash. So this class clears the template hash of a
/// pod that restores from another source than the spec's, and the plan then replaces that pod.</summary>
internal static class BootstrapCorrection
{
    private const string Container = "restore";

    private static readonly string[] SourceVariables = ["S3_CA_PEM", "GCS_CA_PEM", "AZURE_CA_PEM", "AGE_IDENTITY"];

    private static readonly string[] SourceFlags =
    [
        "--from=", "--newest-in=", "--cluster-id=", "--bump-revision=", "--s3-", "--gcs-", "--azure-", "--to-",
        "--before-deletion-of=", "--timeline=", "--bucket-as-of=",
    ];

    /// <summary>Marks a new cluster's first pod as outdated if it is still trying to restore a backup that the spec no
    /// longer names, so that the operator replaces the pod. The mark is an empty template hash. Any other pod is
    /// returned unchanged.</summary>
    /// <param name="source">The snapshot or archive that the spec names; null if it cannot be read. A pod whose init
    /// container fails is then replaced too.</param>
    public static ObservedPod Apply(
        ObservedPod observed, IEnumerable<V1Pod> pods, ClusterLayout layout, RestoreSource? source)
    {
        bool isBootstrapping = layout.Spec.Bootstrap?.FromSnapshot is not null &&
            layout.Cluster.Status is { ClusterId: null, Recovery: null };
        if (!isBootstrapping)
            return observed;

        V1Pod? pod = pods.FirstOrDefault(each => each.Uid() == observed.Uid);
        if (pod is null || HasRestored(pod) || SourceOf(pod) is not { } current)
            return observed;

        ObservedPod outdated = observed with { Template = "" };
        if (source is null)
            return observed.Problem == PodProblem.InitFailing ? outdated : observed;

        V1Pod desired = MemberPod.Build(layout, observed.Member, PodStart.FormCluster, "", isServing: false);
        VolumePreparation.Restore(desired, layout, observed.Member, source);
        return SourceOf(desired) == current ? observed : outdated;
    }

    private static bool HasRestored(V1Pod pod) => pod.Status.InitContainerStatuses?
        .Any(each => each is { Name: Container, State.Terminated.ExitCode: 0 }) == true;

    /// <summary>Returns a text that identifies what a pod restores from; null if the pod restores nothing. The text has
    /// only the settings that come from the spec, because admission webhooks may add others to the pod.</summary>
    private static string? SourceOf(V1Pod pod)
    {
        if (pod.Spec.InitContainers?.FirstOrDefault(each => each.Name == Container) is not { } restore)
            return null;
        IEnumerable<string> flags = (restore.Args ?? [])
            .Where(each => SourceFlags.Any(flag => each.StartsWith(flag, StringComparison.Ordinal)));
        string? claim = pod.Spec.Volumes?.FirstOrDefault(each => each.Name == "snapshot")
            ?.PersistentVolumeClaim?.ClaimName;
        IEnumerable<string?> secrets = (restore.Env ?? [])
            .Where(each => SourceVariables.Contains(each.Name))
            .Select(each => each.ValueFrom?.SecretKeyRef?.Name);
        return string.Join('\n', [.. flags, claim, .. secrets]);
    }
}
