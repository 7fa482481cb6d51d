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

/// <summary>Builds the tool pods, which are the helper pods that run beside the members: the pods of all Jobs, the
/// archiver, the standby, and the trial pods. The kubectl plugin's Jobs instead copy the archiver's pod, and a tool
/// that works on a member's volume copies that member's pod. All of these pods follow <see cref="ToolPodRules"/>.
/// </summary>
/// <remarks>A tool pod runs the kv-node image on a node that could run a member, and meets the restricted Pod Security
/// Standard.</remarks>
internal static class ToolPod
{
    public const string Container = "snapshot";
    public const string MessageFile = "/dev/termination-log";
    public const string ScratchFolder = "/tmp";

    // The limit for generation 0 of a tool's garbage collector: 4 MiB, in hexadecimal as the .NET runtime expects. By
    // default generation 0 can grow to the size of the largest CPU cache, which wastes memory on a tool's short-lived
    // allocations.
    private const string YoungGenerationMaxBytes = "400000";

    /// <summary>Builds the pod template for a helper that runs a kv-node command beside the members, such as a Job. The
    /// caller adds the command.</summary>
    /// <param name="label">The label by which the operator later finds the pod.</param>
    /// <param name="serviceAccount">Null to use the service account of the cluster's snapshot Jobs.</param>
    /// <returns>The template of a pod that is never restarted, and whose container has no command yet.</returns>
    public static V1PodTemplateSpec Template(ClusterLayout layout, ToolLabel label, string? serviceAccount)
    {
        // After a failed rollout, Working has the last settings with which a member works, so that a faulty change of
        // the spec does not break the helpers too. Otherwise it is the same layout.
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

    /// <summary>Returns a copy of a pod or a pod template, with the settings that all helper pods need
    /// (<see cref="ToolPodRules"/>), such as no service account token and no Velero backup.</summary>
    public static TPod WithRules<TPod>(TPod pod, ClusterLayout layout)
    {
        JsonNode json = KubernetesJson.SerializeToNode(pod);
        ToolPodRules.Apply(json, JsonSerializer.SerializeToNode(layout.Spec.PodMetadata?.Annotations)?.AsObject());
        return KubernetesJson.Deserialize<TPod>(json.ToJsonString());
    }

    /// <summary>Changes the template so that the pod's container restarts until the pod is deleted, and adds the port
    /// on which the operator asks the container for its status.</summary>
    public static void MakeLongLived(V1PodTemplateSpec template, string containerName)
    {
        template.Spec.RestartPolicy = "Always";
        V1Container container = template.Spec.Containers[0];
        container.Name = containerName;
        container.Ports = [new V1ContainerPort { Name = "status", ContainerPort = ClusterLayout.MetricsPort }];
        if (container.Env.All(each => each.Name != "POD_IP"))
            container.Env.Add(NodeVariables.FromField("POD_IP", "status.podIP"));
    }

    /// <summary>Turns a template into a pod that the KvCluster owns directly, without a Job. The pod is annotated with
    /// a hash of its settings, and has no name yet.</summary>
    /// <param name="readAtStart">Text that stands for anything outside the pod's spec that the process reads only at
    /// its start. The text is included in the hash, so that the pod is replaced when the text changes.</param>
    public static V1Pod Of(ClusterLayout layout, V1PodTemplateSpec template, string readAtStart = "")
    {
        var pod = new V1Pod { Metadata = template.Metadata, Spec = template.Spec };
        pod.SetAnnotation(Names.TemplateHash, ShortHash.Of(KubernetesJson.Serialize(pod) + readAtStart));
        pod.Metadata.NamespaceProperty = layout.Namespace;
        pod.Metadata.OwnerReferences = [layout.Cluster.MakeOwnerReference()];
        return pod;
    }

    /// <summary>Returns a hash of the pod spec that every helper pod derives from the cluster's settings. A changed
    /// hash shows that an existing Job or pod was built from older settings.</summary>
    public static string SettingsOf(ClusterLayout layout)
    {
        var template = new V1PodTemplateSpec { Spec = Pod(layout.Working, serviceAccount: null) };
        return ShortHash.Of(KubernetesJson.Serialize(WithRules(template, layout).Spec));
    }

    /// <summary>Returns the labels that the operator gives to a helper's pod and Job, including the one by which it
    /// finds them.</summary>
    public static Dictionary<string, string> OwnLabels(ToolLabel label) => new()
    {
        [Names.AppName] = IngressRules.SnapshotAppName, // The charts' network policies select pods by this label.
        [Names.ManagedBy] = Names.FieldManager,
        [label.Key] = label.Value,
        [ToolPodRules.NoBackup] = "true", // Velero must skip the Job object too, and not only the Job's pod.
    };

    // Returns the user's labels from spec.podMetadata. The labels that identify members are left out, so that a tool's
    // pod is never mistaken for a member's pod.
    private static IEnumerable<KeyValuePair<string, string>> UserLabels(ClusterLayout layout) =>
        layout.Spec.PodMetadata?.Labels?.Where(each => !layout.Labels().ContainsKey(each.Key)) ?? [];

    /// <summary>Builds the pod spec that all helper pods, such as those of Jobs, start from. It has one kv-node
    /// container without a command, may run on the same nodes as the members, and has a temporary folder.</summary>
    private static V1PodSpec Pod(ClusterLayout layout, string? serviceAccount) => new()
    {
        RestartPolicy = "Never",
        ImagePullSecrets = layout.PullSecrets(),
        NodeSelector = layout.Spec.Scheduling?.NodeSelector,
        Tolerations = layout.Spec.Scheduling?.Tolerations,
        PriorityClassName = layout.Spec.Scheduling?.PriorityClassName,
        ServiceAccountName = serviceAccount ?? layout.Spec.Snapshots?.ServiceAccountName ??
            layout.Spec.Scheduling?.ServiceAccountName,

        // Only the members' node affinity is copied. Their anti-affinity would keep the tool's pod off every node that
        // runs a member.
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
