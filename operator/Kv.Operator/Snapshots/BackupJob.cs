using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;

namespace Kv.Operator.Snapshots;

/// <summary>Builds every Job of the operator. Its pod runs the kv-node image on a node that could run a member, and
/// meets the restricted Pod Security Standard. <see cref="JobRunner"/> describes how it returns its result.</summary>
internal static class BackupJob
{
    public const string Container = "snapshot";
    public const string MessageFile = "/dev/termination-log";
    public const string ScratchFolder = "/tmp";

    /// <summary>The condition of a pod that is drained, preempted, or lost with its node.</summary>
    public const string Disruption = "DisruptionTarget";

    // 4 MiB, in hexadecimal as the .NET runtime expects. By default generation 0 can grow to the size of the largest
    // CPU cache, which wastes memory on the Job's short-lived allocations.
    private const string YoungGenerationMaxBytes = "400000";

    /// <param name="serviceAccount">Null to use the service account of the cluster's snapshot Jobs.</param>
    /// <returns>A Job without a command. It has one attempt, and a pod that Kubernetes evicts does not count.
    /// </returns>
    public static V1Job Build(
        ClusterLayout layout, k8s.IKubernetesObject<V1ObjectMeta> owner, string name, string? serviceAccount)
    {
        layout = layout.Working;
        var labels = new Dictionary<string, string>
        {
            [Names.AppName] = IngressRules.SnapshotAppName,
            [Names.ManagedBy] = Names.FieldManager,
            [SnapshotNames.JobLabel] = name,
            ["velero.io/exclude-from-backup"] = "true", // A restored Job would run again.
        };
        return new V1Job
        {
            Metadata = new V1ObjectMeta
            {
                Name = name,
                NamespaceProperty = owner.Namespace(),
                Labels = labels,
                OwnerReferences = [owner.MakeOwnerReference()],
            },
            Spec = new V1JobSpec
            {
                BackoffLimit = 0,
                PodFailurePolicy = new V1PodFailurePolicy
                {
                    Rules =
                    [
                        new() { Action = "Ignore", OnPodConditions = [new() { Type = Disruption, Status = "True" }] },
                    ],
                },
                Template = new V1PodTemplateSpec
                {
                    Metadata = new V1ObjectMeta
                    {
                        Labels = labels.UnionBy(UserLabels(layout), each => each.Key).ToDictionary(),
                        Annotations = Annotations(layout),
                    },
                    Spec = Pod(layout, serviceAccount),
                },
            },
        };
    }

    /// <summary>Covers all that a Job's pod takes from the members' settings.</summary>
    public static string SettingsOf(ClusterLayout layout) =>
        ShortHash.Of(KubernetesJson.Serialize(Pod(layout.Working, serviceAccount: null)));

    // Node autoscalers wait for a Job, even if they may evict members. Each Job's deadline limits that wait.
    private static Dictionary<string, string> Annotations(ClusterLayout layout) =>
        new(layout.Spec.PodMetadata?.Annotations?.AsEnumerable() ?? [])
        {
            ["cluster-autoscaler.kubernetes.io/safe-to-evict"] = "false",
            ["karpenter.sh/do-not-disrupt"] = "true",
        };

    // The labels that identify members are left out, so that the Job's pod is never taken for one.
    private static IEnumerable<KeyValuePair<string, string>> UserLabels(ClusterLayout layout) =>
        layout.Spec.PodMetadata?.Labels?.Where(each => !layout.Labels().ContainsKey(each.Key)) ?? [];

    private static V1PodSpec Pod(ClusterLayout layout, string? serviceAccount) => new()
    {
        RestartPolicy = "Never",
        AutomountServiceAccountToken = false,
        EnableServiceLinks = false,
        ImagePullSecrets = layout.PullSecrets(),
        NodeSelector = layout.Spec.Scheduling?.NodeSelector,
        Tolerations = layout.Spec.Scheduling?.Tolerations,
        PriorityClassName = layout.Spec.Scheduling?.PriorityClassName,
        ServiceAccountName = serviceAccount ?? layout.Spec.Snapshots?.ServiceAccountName ??
            layout.Spec.Scheduling?.ServiceAccountName,

        // The members' anti-affinity would keep the Job off every node that runs a member.
        Affinity = Spread.Affinity(layout)?.NodeAffinity is { } nodes ? new V1Affinity { NodeAffinity = nodes } : null,
        SecurityContext = RestrictedProfile.OfPod(layout.Spec),
        Containers =
        [
            new V1Container
            {
                Name = Container,
                Image = layout.Images.ForJobs,
                ImagePullPolicy = layout.PullPolicyOf(layout.Images.ForJobs),
                Env =
                [
                    .. NodeVariables.ForTools(NodeVariables.Of(layout, member: "")),
                    new V1EnvVar { Name = "DOTNET_GCGen0MaxBudget", Value = YoungGenerationMaxBytes },
                ],
                SecurityContext = RestrictedProfile.OfContainer(),
                TerminationMessagePath = MessageFile,
                TerminationMessagePolicy = "FallbackToLogsOnError",
                VolumeMounts = [new V1VolumeMount { Name = "tmp", MountPath = ScratchFolder }],
            },
        ],
        Volumes = [new V1Volume { Name = "tmp", EmptyDir = new V1EmptyDirVolumeSource() }],
    };
}
