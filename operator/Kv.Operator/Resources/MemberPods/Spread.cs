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

    /// <summary>Keeps a new member away from crowded nodes and zones. This is not part of the
    /// template, so it makes no pod outdated, and ends with the pod.</summary>
    public static void Avoid(V1Pod pod, AvoidedPlaces places)
    {
        // A term without any requirement would match no node at all.
        if (places is { Nodes: "", Zones: "" } || pod.Spec.Affinity?.NodeAffinity is not null)
            return;
        static V1NodeSelectorRequirement NotIn(string key, params string[] values) =>
            new() { Key = key, OperatorProperty = "NotIn", Values = values };

        // A field requirement takes exactly one value.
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

    /// <summary>Requires a node without members, apart from the admitted ones, unless the pod has such a rule.
    /// </summary>
    public static void AvoidMembers(V1Pod pod, ClusterLayout layout, string[] admitted)
    {
        V1LabelSelector others = Members(layout);
        others.MatchExpressions = [new() { Key = Names.Member, OperatorProperty = "NotIn", Values = admitted }];
        V1PodAntiAffinity rules = (pod.Spec.Affinity ??= new V1Affinity()).PodAntiAffinity ??= new();
        rules.RequiredDuringSchedulingIgnoredDuringExecution ??=
            [new V1PodAffinityTerm { LabelSelector = others, TopologyKey = HostKey }];
    }

    /// <summary>Lets a new member take the node or zone of one that is leaving. Anti-affinity works in both directions,
    /// so each pod also admits the one that is labelled as its own replacement.</summary>
    public static void Overlook(V1Pod pod, ClusterLayout layout, string[] leaving)
    {
        static V1LabelSelectorRequirement NotIn(string key, params string[] values) =>
            new() { Key = key, OperatorProperty = "NotIn", Values = values };
        V1LabelSelectorRequirement[] staying = leaving.Length == 0 ? [] : [NotIn(Names.Member, leaving)];
        if (pod.Spec.TopologySpreadConstraints is [{ } zones] && staying.Length > 0)
            zones.LabelSelector.MatchExpressions = staying;
        if (OwnNodeRule(pod, layout) is not { } rule)
            return;
        rule.LabelSelector.MatchExpressions = [.. staying, NotIn(Replaces, pod.Name())];
        pod.SetLabel(Replaces, leaving.FirstOrDefault());
    }

    /// <summary>Drops the rules that could only keep a member from a volume that is tied to its zone or node.</summary>
    public static void Relax(V1Pod pod, ClusterLayout layout, bool isTiedToNode)
    {
        if (pod.Spec.TopologySpreadConstraints is [{ } zones])
            zones.WhenUnsatisfiable = "ScheduleAnyway";
        if (isTiedToNode && OwnNodeRule(pod, layout) is not null)
            pod.Spec.Affinity.PodAntiAffinity = null;
    }

    private static V1PodAffinityTerm? OwnNodeRule(V1Pod pod, ClusterLayout layout) =>
        layout.Spec.Scheduling?.Affinity is null
            ? pod.Spec.Affinity?.PodAntiAffinity?.RequiredDuringSchedulingIgnoredDuringExecution?[0]
            : null;

    private static V1LabelSelector Members(ClusterLayout layout) => new() { MatchLabels = layout.Selector() };
}
