using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;

namespace Kv.Operator.Objects;

/// <summary>Builds the scheduling rules that spread members across nodes and zones.</summary>
internal static class Spread
{
    private const string HostKey = "kubernetes.io/hostname";
    private const string ZoneKey = "topology.kubernetes.io/zone";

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

    private static V1LabelSelector Members(ClusterLayout layout) => new() { MatchLabels = layout.Selector() };
}
