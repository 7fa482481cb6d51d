using System.Text.Json;
using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Networking;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Resources.ToolPods;

/// <summary>Builds the pods that run beside the members: those of all Jobs, the archiver, the standby and the
/// trials. The plugin's Jobs copy the archiver's pod, and a tool on a member's volume copies that member's. All of
/// them follow <see cref="ToolPodRules"/>.</summary>
/// <remarks>Such a pod runs the kv-node image on a node that could run a member, and meets the restricted Pod Security
/// Standard.</remarks>
internal static class ToolPod
{
    public const string Container = "snapshot";
    public const string MessageFile = "/dev/termination-log";
    public const string ScratchFolder = "/tmp";

    // 4 MiB, in hexadecimal as the .NET runtime expects. By default generation 0 can grow to the size of the largest
    // CPU cache, which wastes memory on a tool's short-lived allocations.
    private const string YoungGenerationMaxBytes = "400000";

    /// <param name="label">The label by which its owner finds it.</param>
    /// <param name="serviceAccount">Null to use the service account of the cluster's snapshot Jobs.</param>
    /// <returns>A pod that runs once, and has no command yet.</returns>
    public static V1PodTemplateSpec Template(ClusterLayout layout, ToolLabel label, string? serviceAccount)
    {
        layout = layout.Working;
        var template = new V1PodTemplateSpec
        {
            Metadata = new V1ObjectMeta
            {
                Labels = OwnLabels(label).UnionBy(UserLabels(layout), each => each.Key).ToDictionary(),
            },
            Spec = Pod(layout, serviceAccount),
        };
        return WithRules(template, layout);
    }

    /// <summary>A copy of a pod or a template that follows <see cref="ToolPodRules"/>.</summary>
    public static TPod WithRules<TPod>(TPod pod, ClusterLayout layout)
    {
        JsonNode json = KubernetesJson.SerializeToNode(pod);
        ToolPodRules.Apply(json, JsonSerializer.SerializeToNode(layout.Spec.PodMetadata?.Annotations)?.AsObject());
        return KubernetesJson.Deserialize<TPod>(json.ToJsonString());
    }

    /// <summary>Makes the pod run until it is deleted, with a port on which the operator asks for its status.
    /// </summary>
    public static void MakeLongLived(V1PodTemplateSpec template, string containerName)
    {
        template.Spec.RestartPolicy = "Always";
        V1Container container = template.Spec.Containers[0];
        container.Name = containerName;
        container.Ports = [new V1ContainerPort { Name = "status", ContainerPort = ClusterLayout.MetricsPort }];
        if (container.Env.All(each => each.Name != "POD_IP"))
            container.Env.Add(NodeVariables.FromField("POD_IP", "status.podIP"));
    }

    /// <summary>A pod that the cluster owns, without a Job and without a name.</summary>
    /// <param name="readAtStart">Whatever else must replace the pod when it changes.</param>
    public static V1Pod Of(ClusterLayout layout, V1PodTemplateSpec template, string readAtStart = "")
    {
        var pod = new V1Pod { Metadata = template.Metadata, Spec = template.Spec };
        pod.SetAnnotation(Names.TemplateHash, ShortHash.Of(KubernetesJson.Serialize(pod) + readAtStart));
        pod.Metadata.NamespaceProperty = layout.Namespace;
        pod.Metadata.OwnerReferences = [layout.Cluster.MakeOwnerReference()];
        return pod;
    }

    /// <summary>Covers all that a tool's pod takes from the members' settings.</summary>
    public static string SettingsOf(ClusterLayout layout)
    {
        var template = new V1PodTemplateSpec { Spec = Pod(layout.Working, serviceAccount: null) };
        return ShortHash.Of(KubernetesJson.Serialize(WithRules(template, layout).Spec));
    }

    public static Dictionary<string, string> OwnLabels(ToolLabel label) => new()
    {
        [Names.AppName] = IngressRules.SnapshotAppName, // The charts' network policies select this.
        [Names.ManagedBy] = Names.FieldManager,
        [label.Key] = label.Value,
        [ToolPodRules.NoBackup] = "true", // A Job needs it as well as its pod.
    };

    // The labels that identify members are left out, so that a tool's pod is never taken for one.
    private static IEnumerable<KeyValuePair<string, string>> UserLabels(ClusterLayout layout) =>
        layout.Spec.PodMetadata?.Labels?.Where(each => !layout.Labels().ContainsKey(each.Key)) ?? [];

    private static V1PodSpec Pod(ClusterLayout layout, string? serviceAccount) => new()
    {
        RestartPolicy = "Never",
        ImagePullSecrets = layout.PullSecrets(),
        NodeSelector = layout.Spec.Scheduling?.NodeSelector,
        Tolerations = layout.Spec.Scheduling?.Tolerations,
        PriorityClassName = layout.Spec.Scheduling?.PriorityClassName,
        ServiceAccountName = serviceAccount ?? layout.Spec.Snapshots?.ServiceAccountName ??
            layout.Spec.Scheduling?.ServiceAccountName,

        // The members' anti-affinity would keep the pod off every node that runs a member.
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
