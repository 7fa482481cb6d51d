using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.ToolPods;
using Kv.Operator.Sites.Standbys;

namespace Kv.Operator.Sites.Promotions;

/// <summary>Builds a trial pod, which tests whether a member's pod could start. The trial pod needs all that a member
/// needs: a node, and the same images, volumes and variables. Its containers have a command that does not exist,
/// because a sidecar must not run and act on a member that is not there.</summary>
internal static class TrialPod
{
    public const string Command = "/only-a-trial";

    /// <summary>Builds a trial pod, which tests whether a standby site could start one of its future members. The pod
    /// has the member's images, variables, resources and placement rules, but empty directories in place of its claims,
    /// and a command that does not exist, so that nothing really runs.</summary>
    /// <param name="member">The member's pod that promoting the standby would create.</param>
    /// <param name="hash">A hash of the tested settings, by which an outdated trial pod is recognized.</param>
    public static V1Pod Build(ClusterLayout layout, V1Pod member, string name, string hash)
    {
        V1PodSpec memberSpec = member.Spec;
        V1Pod pod = ToolPod.Of(layout, ToolPod.Template(layout, StandbyPod.TrialLabelOf(layout), serviceAccount: null));
        pod.Metadata.Name = name;
        pod.SetAnnotation(Names.TemplateHash, hash);

        // A pod that has ended would free its place on the node for the next trial pod, but all must fit at once.
        pod.Spec.RestartPolicy = "Always";
        pod.Spec.ServiceAccountName = memberSpec.ServiceAccountName;
        pod.Spec.Volumes = [.. memberSpec.Volumes!.Select(each =>
            each.Name is "data" or "log" ? new V1Volume { Name = each.Name, EmptyDir = new() } : each)];
        IEnumerable<V1Container> containers = memberSpec.Containers!.Concat(memberSpec.InitContainers ?? []);
        pod.Spec.Containers = [.. containers.Select(each => new V1Container
        {
            Name = each.Name,
            Image = each.Image,
            ImagePullPolicy = each.ImagePullPolicy,
            Command = [Command],
            Env = each.Env,
            EnvFrom = each.EnvFrom,
            VolumeMounts = each.VolumeMounts,
            SecurityContext = each.SecurityContext,
            Resources = each.Resources,
        })];
        SpreadLike(member, pod, layout);
        return pod;
    }

    /// <summary>Gives the trial pod the member's affinity and spread constraints. A trial pod must not have the
    /// members' labels, because Services select those labels. So each selector that matches a member is replaced by a
    /// selector for the trial pods and for the standby's pod, which stands in for the first member.</summary>
    private static void SpreadLike(V1Pod member, V1Pod trial, ClusterLayout layout)
    {
        string trialLabelValue = $"{layout.Name}.trial";
        trial.SetLabel(StandbyPod.Label, trialLabelValue);
        var standIns = new V1LabelSelector
        {
            MatchExpressions =
                [new() { Key = StandbyPod.Label, OperatorProperty = "In", Values = [layout.Name, trialLabelValue] }],
        };
        V1LabelSelector? Redirect(V1LabelSelector? selector) => Selects(selector, member) ? standIns : selector;

        (trial.Spec.Affinity, trial.Spec.TopologySpreadConstraints) =
            (member.Spec.Affinity, member.Spec.TopologySpreadConstraints);
        foreach (V1PodAffinityTerm term in RequiredTermsOf(trial.Spec.Affinity))
            term.LabelSelector = Redirect(term.LabelSelector);
        foreach (V1TopologySpreadConstraint constraint in trial.Spec.TopologySpreadConstraints ?? [])
            constraint.LabelSelector = Redirect(constraint.LabelSelector);
    }

    // The preferred affinity terms are left out, because only a required term can make a pod unschedulable.
    private static IEnumerable<V1PodAffinityTerm> RequiredTermsOf(V1Affinity? affinity) =>
    [
        .. affinity?.PodAntiAffinity?.RequiredDuringSchedulingIgnoredDuringExecution ?? [],
        .. affinity?.PodAffinity?.RequiredDuringSchedulingIgnoredDuringExecution ?? [],
    ];

    /// <summary>Whether a label selector matches the pod. A null selector matches no pod, as in Kubernetes.</summary>
    private static bool Selects(V1LabelSelector? selector, V1Pod pod)
    {
        if (selector is null)
            return false;
        bool matchesLabels = selector.MatchLabels?.All(label => pod.GetLabel(label.Key) == label.Value) ?? true;
        if (!matchesLabels)
            return false;
        return selector.MatchExpressions?.All(rule => Fits(rule, pod.GetLabel(rule.Key))) ?? true;
    }

    /// <summary>Whether a label's value satisfies one expression of a label selector.</summary>
    /// <param name="value">The label's value; null if the pod lacks the label.</param>
    private static bool Fits(V1LabelSelectorRequirement rule, string? value) => rule.OperatorProperty switch
    {
        "In" => value is not null && rule.Values?.Contains(value) == true,
        "NotIn" => value is null || rule.Values?.Contains(value) != true,
        "Exists" => value is not null,
        _ => value is null,
    };
}
