using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Builds the scheduling rules that spread members across nodes and zones.</summary>
internal static class Spread
{
    private const string HostKey = "kubernetes.io/hostname";
    private const string ZoneKey = "topology.kubernetes.io/zone";
    private const string Replaces = $"{Names.Group}/replaces";

    /// <summary>Returns the affinity of a member's pod. That is the user's own affinity if the spec has one, and
    /// otherwise a required or preferred anti-affinity that puts each member on a separate node. Returns null if that
    /// spreading is off.</summary>
    /// <exception cref="JsonException">The spec's affinity is invalid.</exception>
    public static V1Affinity? Affinity(ClusterLayout layout)
    {
        SchedulingSpec scheduling = layout.Spec.Scheduling ?? new SchedulingSpec();
        if (scheduling.Affinity is { } given)
            return given.Deserialize<V1Affinity>(KubernetesJson.Options);
        if (scheduling.NodeSpread == SpreadRule.Off)
            return null;

        var others = new V1PodAffinityTerm { LabelSelector = Members(layout), TopologyKey = HostKey };
        return new V1Affinity
        {
            PodAntiAffinity = scheduling.NodeSpread == SpreadRule.Required
                ? new V1PodAntiAffinity { RequiredDuringSchedulingIgnoredDuringExecution = [others] }
                : new V1PodAntiAffinity
                {
                    PreferredDuringSchedulingIgnoredDuringExecution =
                        [new V1WeightedPodAffinityTerm { Weight = 100, PodAffinityTerm = others }],
                },
        };
    }

    /// <summary>Returns the constraint that spreads the members' pods evenly over zones, as a requirement or, by
    /// default, as a preference. Returns null if the spec turns that spreading off.</summary>
    public static IList<V1TopologySpreadConstraint>? OverZones(ClusterLayout layout)
    {
        SpreadRule rule = layout.Spec.Scheduling?.ZoneSpread ?? SpreadRule.Preferred;
        return rule == SpreadRule.Off
            ? null
            :
            [
                new V1TopologySpreadConstraint
                {
                    MaxSkew = 1,
                    TopologyKey = ZoneKey,
                    WhenUnsatisfiable = rule == SpreadRule.Required ? "DoNotSchedule" : "ScheduleAnyway",
                    LabelSelector = Members(layout),
                },
            ];
    }

    /// <summary>Adds a node affinity that keeps a new member's pod away from the given crowded nodes and zones, unless
    /// the pod already has a node affinity. The rule is not part of the hashed template, so it makes no pod outdated,
    /// and the member's next pod does not inherit it.</summary>
    public static void Avoid(V1Pod pod, AvoidedPlaces places)
    {
        // If there is nothing to avoid, no rule is added, because a node selector term without any requirement would
        // match no node at all.
        if (places is { Nodes: "", Zones: "" } || pod.Spec.Affinity?.NodeAffinity is not null)
            return;
        static V1NodeSelectorRequirement NotIn(string key, params string[] values) =>
            new() { Key = key, OperatorProperty = "NotIn", Values = values };

        // Each node gets a requirement of its own, because Kubernetes allows exactly one value in a requirement on a
        // field.
        string[] nodes = places.Nodes.Split(',', StringSplitOptions.RemoveEmptyEntries);
        var term = new V1NodeSelectorTerm
        {
            MatchFields = nodes.Length == 0 ? null : [.. nodes.Select(node => NotIn("metadata.name", node))],
            MatchExpressions = places.Zones.Length == 0 ? null : [NotIn(ZoneKey, places.Zones.Split(','))],
        };
        (pod.Spec.Affinity ??= new V1Affinity()).NodeAffinity = new V1NodeAffinity
        {
            RequiredDuringSchedulingIgnoredDuringExecution = new V1NodeSelector { NodeSelectorTerms = [term] },
        };
    }

    /// <summary>Adds an anti-affinity that keeps the pod off every node that runs a member, except the members named in
    /// <paramref name="admitted"/>. A pod that already has a required anti-affinity is left as it is.</summary>
    public static void AvoidMembers(V1Pod pod, ClusterLayout layout, string[] admitted)
    {
        V1LabelSelector others = Members(layout);
        others.MatchExpressions = [new() { Key = Names.Member, OperatorProperty = "NotIn", Values = admitted }];
        V1PodAntiAffinity rules = (pod.Spec.Affinity ??= new V1Affinity()).PodAntiAffinity ??= new();
        rules.RequiredDuringSchedulingIgnoredDuringExecution ??=
            [new V1PodAffinityTerm { LabelSelector = others, TopologyKey = HostKey }];
    }

    /// <summary>Makes the pod's spreading rules ignore the members that are leaving, so that a new member can take the
    /// node or zone of a leaving member. Kubernetes also applies the anti-affinity of the pods that already run, so
    /// each pod's rule makes an exception for a pod that is labelled as its replacement.</summary>
    public static void Overlook(V1Pod pod, ClusterLayout layout, string[] leaving)
    {
        static V1LabelSelectorRequirement NotIn(string key, params string[] values) =>
            new() { Key = key, OperatorProperty = "NotIn", Values = values };
        V1LabelSelectorRequirement[] staying = leaving.Length == 0 ? [] : [NotIn(Names.Member, leaving)];
        if (pod.Spec.TopologySpreadConstraints is [{ } zones] && staying.Length > 0)
            zones.LabelSelector.MatchExpressions = staying;
        if (SeparateNodesRule(pod, layout) is not { } rule)
            return;

        // The label Replaces names the member whose place a pod takes. This pod ignores the leaving members and its own
        // future replacement, and is labelled as the replacement of the first leaving member.
        rule.LabelSelector.MatchExpressions = [.. staying, NotIn(Replaces, pod.Name())];
        pod.SetLabel(Replaces, leaving.FirstOrDefault());
    }

    /// <summary>Loosens the spreading rules of a pod whose volume is tied to a zone or a node. The pod can run nowhere
    /// else, so those rules could only keep the pod from being scheduled.</summary>
    /// <param name="isTiedToNode">Whether the volume is tied to one node, and not only to a zone.</param>
    public static void Relax(V1Pod pod, ClusterLayout layout, bool isTiedToNode)
    {
        if (pod.Spec.TopologySpreadConstraints is [{ } zones])
            zones.WhenUnsatisfiable = "ScheduleAnyway";
        if (isTiedToNode && SeparateNodesRule(pod, layout) is not null)
            pod.Spec.Affinity.PodAntiAffinity = null;
    }

    /// <summary>Returns the operator's anti-affinity term that requires a separate node for each member. Returns null
    /// if the pod has no such term, or if the user has supplied the affinity.</summary>
    private static V1PodAffinityTerm? SeparateNodesRule(V1Pod pod, ClusterLayout layout) =>
        layout.Spec.Scheduling?.Affinity is null
            ? pod.Spec.Affinity?.PodAntiAffinity?.RequiredDuringSchedulingIgnoredDuringExecution?[0]
            : null;

    private static V1LabelSelector Members(ClusterLayout layout) => new() { MatchLabels = layout.Selector() };
}
