using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.ToolPods;
using Kv.Operator.Sites.Standbys;

namespace Kv.Operator.Sites.Promotions;

/// <summary>Builds a pod that asks for all that a member needs: a place, and its images, volumes and variables. Its
/// command does not exist, because a sidecar must not act on a member that is not there.</summary>
internal static class TrialPod
{
    public const string Command = "/only-a-trial";

    /// <param name="member">The pod that a promotion would create.</param>
    public static V1Pod Build(ClusterLayout layout, V1Pod member, string name, string hash)
    {
        V1PodSpec real = member.Spec;
        V1Pod pod = ToolPod.Of(layout, ToolPod.Template(layout, StandbyPod.TrialLabelOf(layout), serviceAccount: null));
        pod.Metadata.Name = name;
        pod.SetAnnotation(Names.TemplateHash, hash);
        pod.Spec.RestartPolicy = "Always"; // A pod that has ended would give its place to the next.
        pod.Spec.ServiceAccountName = real.ServiceAccountName;
        pod.Spec.Volumes = [.. real.Volumes!.Select(each =>
            each.Name is "data" or "log" ? new V1Volume { Name = each.Name, EmptyDir = new() } : each)];
        pod.Spec.Containers = [.. real.Containers!.Concat(real.InitContainers ?? []).Select(each => new V1Container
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

    /// <summary>A trial must not have the members' labels, which Services select. So the rules that select members are
    /// turned to the trials, and to the standby's pod, which has the first member's place.</summary>
    private static void SpreadLike(V1Pod member, V1Pod trial, ClusterLayout layout)
    {
        string ofTrials = $"{layout.Name}.trial";
        trial.SetLabel(StandbyPod.Label, ofTrials);
        var standIns = new V1LabelSelector
        {
            MatchExpressions =
                [new() { Key = StandbyPod.Label, OperatorProperty = "In", Values = [layout.Name, ofTrials] }],
        };
        V1LabelSelector? Turn(V1LabelSelector? selector) => Selects(selector, member) ? standIns : selector;

        (trial.Spec.Affinity, trial.Spec.TopologySpreadConstraints) =
            (member.Spec.Affinity, member.Spec.TopologySpreadConstraints);
        foreach (V1PodAffinityTerm term in TermsOf(trial.Spec.Affinity))
            term.LabelSelector = Turn(term.LabelSelector);
        foreach (V1TopologySpreadConstraint constraint in trial.Spec.TopologySpreadConstraints ?? [])
            constraint.LabelSelector = Turn(constraint.LabelSelector);
    }

    // Only the required terms can leave a pod without a place.
    private static IEnumerable<V1PodAffinityTerm> TermsOf(V1Affinity? affinity) =>
    [
        .. affinity?.PodAntiAffinity?.RequiredDuringSchedulingIgnoredDuringExecution ?? [],
        .. affinity?.PodAffinity?.RequiredDuringSchedulingIgnoredDuringExecution ?? [],
    ];

    private static bool Selects(V1LabelSelector? selector, V1Pod pod) => selector is not null &&
        selector.MatchLabels?.All(label => pod.GetLabel(label.Key) == label.Value) != false &&
        selector.MatchExpressions?.All(rule => Fits(rule, pod.GetLabel(rule.Key))) != false;

    private static bool Fits(V1LabelSelectorRequirement rule, string? value) => rule.OperatorProperty switch
    {
        "In" => value is not null && rule.Values?.Contains(value) == true,
        "NotIn" => value is null || rule.Values?.Contains(value) != true,
        "Exists" => value is not null,
        _ => value is null,
    };
}
