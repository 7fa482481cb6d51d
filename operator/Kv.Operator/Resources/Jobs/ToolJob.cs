using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Resources.Jobs;

/// <summary>Builds every Job of the operator, with a pod from <see cref="ToolPod"/>. <see cref="JobRunner"/> describes
/// how a Job returns its result.</summary>
internal static class ToolJob
{
    /// <summary>The label that the operator's Jobs and their pods carry. Its value is the name of the Job.</summary>
    public const string Label = "kvoperator.io/snapshot-job";

    /// <summary>The type of the condition that Kubernetes sets on a pod that is drained, preempted, or lost with its
    /// node.</summary>
    public const string Disruption = "DisruptionTarget";

    /// <summary>Builds the common part of every Job in which the operator runs a kv-node command, such as taking a
    /// snapshot. The caller adds the command.</summary>
    /// <param name="serviceAccount">Null to use the service account of the cluster's snapshot Jobs.</param>
    /// <returns>A Job whose container has no command yet. The Job makes one attempt, but a pod that Kubernetes evicts
    /// does not count as an attempt.</returns>
    public static V1Job Build(
        ClusterLayout layout, k8s.IKubernetesObject<V1ObjectMeta> owner, string name, string? serviceAccount)
    {
        var label = new ToolLabel(Label, name);
        V1PodTemplateSpec template = ToolPod.Template(layout, label, serviceAccount);

        // This annotation makes Karpenter wait for the Job to end before it consolidates the Job's node. The Job's
        // deadline limits that wait.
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

    /// <summary>Annotates a Job's pod so that the cluster autoscaler does not remove the pod's node. This is for Jobs
    /// whose work grows with the data. A short Job does without the annotation, because such a Job is cheap to repeat,
    /// and because GKE Autopilot starts a special node for each pod that has the annotation.</summary>
    public static void KeepNode(V1Job job) => AnnotateUnlessSet(job.Spec.Template, ToolPodRules.SafeToEvict, "false");

    /// <summary>Adds an annotation unless the template already has that key. An existing value comes from the user's
    /// spec.podMetadata, and takes precedence.</summary>
    private static void AnnotateUnlessSet(V1PodTemplateSpec template, string key, string value)
    {
        template.Metadata.Annotations ??= new Dictionary<string, string>();
        template.Metadata.Annotations.TryAdd(key, value);
    }
}
