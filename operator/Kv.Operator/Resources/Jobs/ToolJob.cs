using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Resources.Jobs;

/// <summary>Builds every Job of the operator, around a <see cref="ToolPod"/>. <see cref="JobRunner"/> describes how it
/// returns its result.</summary>
internal static class ToolJob
{
    /// <summary>On Jobs and their pods: the name of the Job.</summary>
    public const string Label = "kvoperator.io/snapshot-job";

    /// <summary>The condition of a pod that is drained, preempted, or lost with its node.</summary>
    public const string Disruption = "DisruptionTarget";

    /// <param name="serviceAccount">Null to use the service account of the cluster's snapshot Jobs.</param>
    /// <returns>A Job without a command. It has one attempt, and a pod that Kubernetes evicts does not count.
    /// </returns>
    public static V1Job Build(
        ClusterLayout layout, k8s.IKubernetesObject<V1ObjectMeta> owner, string name, string? serviceAccount)
    {
        var label = new ToolLabel(Label, name);
        V1PodTemplateSpec template = ToolPod.Template(layout, label, serviceAccount);

        // Karpenter waits for a Job before it consolidates the Job's node. The Job's deadline limits that wait.
        AnnotateUnlessSet(template, ToolPodRules.DoNotDisrupt, "true");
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

    /// <summary>Makes the cluster autoscaler wait for a Job whose work grows with the data. A short Job does not ask
    /// for that, because it is cheap to repeat, and because GKE Autopilot starts a special node for each pod that asks.
    /// </summary>
    public static void KeepNode(V1Job job) => AnnotateUnlessSet(job.Spec.Template, ToolPodRules.SafeToEvict, "false");

    /// <summary>The template already has the annotations of spec.podMetadata, and the user's choice wins.</summary>
    private static void AnnotateUnlessSet(V1PodTemplateSpec template, string key, string value)
    {
        template.Metadata.Annotations ??= new Dictionary<string, string>();
        template.Metadata.Annotations.TryAdd(key, value);
    }
}
