using k8s.Models;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Applies a corrected spec.bootstrap.fromSnapshot. The restore container is not part of the template hash,
/// so a first member that restores from another source is marked as outdated here.</summary>
internal static class BootstrapCorrection
{
    private const string Container = "restore";

    private static readonly string[] SourceFlags =
    [
        "--from=", "--newest-in=", "--cluster-id=", "--bump-revision=", "--s3-", "--gcs-", "--azure-", "--to-",
        "--before-deletion-of=", "--timeline=", "--bucket-as-of=",
    ];

    /// <param name="source">Null if the spec's snapshot cannot be read.</param>
    public static ObservedPod Apply(
        ObservedPod observed, IEnumerable<V1Pod> pods, ClusterLayout layout, RestoreSource? source)
    {
        bool isBootstrapping = layout.Spec.Bootstrap?.FromSnapshot is not null &&
            layout.Cluster.Status is { ClusterId: null, Recovery: null };
        if (!isBootstrapping || pods.FirstOrDefault(each => each.Uid() == observed.Uid) is not { } pod ||
            SourceOf(pod) is not { } current || HasRestored(pod))
        {
            return observed;
        }

        if (source is null)
            return observed.Problem == PodProblem.InitFailing ? observed with { Template = "" } : observed;
        V1Pod desired = MemberPod.Build(layout, observed.Member, PodStart.FormCluster, "", isServing: false);
        VolumePreparation.Restore(desired, layout, observed.Member, source);
        return SourceOf(desired) == current ? observed : observed with { Template = "" };
    }

    private static bool HasRestored(V1Pod pod) => pod.Status.InitContainerStatuses?
        .Any(each => each is { Name: Container, State.Terminated.ExitCode: 0 }) == true;

    // Admission webhooks may add to the pod, so only the settings that come from the spec are compared.
    private static string? SourceOf(V1Pod pod)
    {
        if (pod.Spec.InitContainers?.FirstOrDefault(each => each.Name == Container) is not { } restore)
            return null;
        IEnumerable<string> flags = (restore.Args ?? [])
            .Where(each => SourceFlags.Any(flag => each.StartsWith(flag, StringComparison.Ordinal)));
        string? claim = pod.Spec.Volumes?.FirstOrDefault(each => each.Name == "snapshot")
            ?.PersistentVolumeClaim?.ClaimName;
        IEnumerable<string?> secrets = (restore.Env ?? [])
            .Where(each => each.Name is "S3_CA_PEM" or "GCS_CA_PEM" or "AZURE_CA_PEM" or "AGE_IDENTITY")
            .Select(each => each.ValueFrom?.SecretKeyRef?.Name);
        return string.Join('\n', [.. flags, claim, .. secrets]);
    }
}
