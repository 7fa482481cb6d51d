using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Objects;
using Kv.Operator.ToolPods;

namespace Kv.Operator.Snapshots;

/// <summary>Builds every Job of the operator, around a <see cref="ToolPod"/>. <see cref="JobRunner"/> describes how it
/// returns its result.</summary>
internal static class BackupJob
{
    /// <summary>The condition of a pod that is drained, preempted, or lost with its node.</summary>
    public const string Disruption = "DisruptionTarget";

    /// <param name="serviceAccount">Null to use the service account of the cluster's snapshot Jobs.</param>
    /// <returns>A Job without a command. It has one attempt, and a pod that Kubernetes evicts does not count.
    /// </returns>
    public static V1Job Build(
        ClusterLayout layout, k8s.IKubernetesObject<V1ObjectMeta> owner, string name, string? serviceAccount)
    {
        var label = new ToolLabel(SnapshotNames.JobLabel, name);
        V1PodTemplateSpec template = ToolPod.Template(layout, label, serviceAccount);

        // Node autoscalers wait for a Job, even if they may evict members. Each Job's deadline limits that wait.
        template.Metadata.Annotations ??= new Dictionary<string, string>();
        template.Metadata.Annotations["cluster-autoscaler.kubernetes.io/safe-to-evict"] = "false";
        template.Metadata.Annotations["karpenter.sh/do-not-disrupt"] = "true";
        return new V1Job
        {
            Metadata = new V1ObjectMeta
            {
                Name = name,
                NamespaceProperty = owner.Namespace(),
                Labels = ToolPod.OwnLabels(label),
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
                Template = template,
            },
        };
    }
}
