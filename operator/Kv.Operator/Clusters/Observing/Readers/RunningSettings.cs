using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Reconstructs a member's settings from its pod. That is needed if the status lacks the pod's template,
/// because an earlier operator created the pod or because the status was lost. Admission webhooks add to pods, so a
/// sidecar, a variable, a label or an annotation counts only if the present spec names it too.</summary>
internal static class RunningSettings
{
    private const string QuotaFlag = "--quota-backend-bytes=";

    /// <summary>Reconstructs from a member's pod the fields of the spec with which that pod was built, and returns them
    /// as JSON. The operator needs them to return to those settings if the status does not store them.</summary>
    public static string Of(V1Pod pod, ClusterLayout layout)
    {
        V1Container node = pod.Spec.Containers.First(each => each.Name == MemberPod.Container);
        string? quota = node.Args?.FirstOrDefault(flag => flag.StartsWith(QuotaFlag, StringComparison.Ordinal));
        return MemberSettings.TemplateOf(new KvClusterSpec
        {
            Image = node.Image,
            ImagePullPolicy = Enum.TryParse(node.ImagePullPolicy, out ImagePullPolicy policy) ? policy : default,
            ImagePullSecrets = pod.Spec.ImagePullSecrets,
            Env = layout.Spec.Env?.Join(node.Env ?? [], each => each.Name, each => each.Name, NodeVariables.AsRunning)
                .ToList(),
            Resources = node.Resources,
            Storage = { Quota = quota?[QuotaFlag.Length..] },
            Scheduling = SchedulingOf(pod.Spec, layout.Spec.Scheduling ?? new SchedulingSpec()),
            PodMetadata = new PodMetadataSpec
            {
                Labels = AlsoInSpec(pod.Metadata.Labels, layout.Spec.PodMetadata?.Labels),
                Annotations = AlsoInSpec(pod.Metadata.Annotations, layout.Spec.PodMetadata?.Annotations),
            },
            Pod = ExtrasOf(pod.Spec, node, layout.Spec.Pod),
        });
    }

    /// <summary>Reconstructs the spec.scheduling with which a member's pod was built.</summary>
    /// <param name="present">The present spec.scheduling. It supplies the zone spread, and shows whether the pod's
    /// affinity is the user's own or one that the operator has generated.</param>
    private static SchedulingSpec SchedulingOf(V1PodSpec pod, SchedulingSpec present)
    {
        bool needsOwnNode = pod.Affinity?.PodAntiAffinity?.RequiredDuringSchedulingIgnoredDuringExecution is not null;
        bool hasCustomAffinity = present.Affinity is not null && pod.Affinity is not null;
        return new SchedulingSpec
        {
            NodeSpread = needsOwnNode ? SpreadRule.Required : SpreadRule.Preferred,
            ZoneSpread = present.ZoneSpread,
            NodeSelector = pod.NodeSelector,
            Tolerations = pod.Tolerations,
            Affinity = hasCustomAffinity ? JsonOf(pod.Affinity!) : null,
            PriorityClassName = pod.PriorityClassName,
            ServiceAccountName = pod.ServiceAccountName,
        };
    }

    /// <summary>Reconstructs spec.pod from a pod. The fields of the spec that only set flags of kv-node, such as its
    /// options, compaction and JWTs, are not reconstructed. Their flags go into spec.pod.flags instead.</summary>
    private static PodSpec ExtrasOf(V1PodSpec pod, V1Container node, PodSpec? present)
    {
        V1Container[] sidecars = AlsoInSpec(pod.Containers, present?.Containers);
        V1Container[] steps = AlsoInSpec(pod.InitContainers, present?.InitContainers);
        string[] mounted =
            [.. sidecars.Concat(steps).Append(node).SelectMany(each => each.VolumeMounts ?? []).Select(at => at.Name)];

        // The volumes that the operator adds by itself are left out, except for the one with the JWT key, because
        // spec.auth.jwt is not reconstructed.
        static bool IsExtra(string volume) => volume == MemberPod.JwtVolume || !Reserved.Volumes.Contains(volume);
        return new PodSpec
        {
            Containers = [.. sidecars.Select(JsonOf)],
            InitContainers = [.. steps.Select(JsonOf)],
            Volumes = pod.Volumes?.Where(each => IsExtra(each.Name) && mounted.Contains(each.Name))
                .Select(JsonOf).ToList(),
            VolumeMounts = node.VolumeMounts?.Where(each => IsExtra(each.Name)).Select(JsonOf).ToList(),
            Flags = node.Args?.Where(flag => flag != RevocationMount.Flag).Where(flag =>
                !PodExtras.IsReserved(flag) || flag.StartsWith("--auth-token=", StringComparison.Ordinal)).ToList(),
            SecurityContext = pod.SecurityContext is null ? null : JsonOf(pod.SecurityContext),
        };
    }

    private static V1Container[] AlsoInSpec(IList<V1Container>? found, IList<JsonElement>? given) =>
        [.. (found ?? []).IntersectBy(PodExtras.Read<V1Container>(given).Select(each => each.Name), each => each.Name)];

    private static Dictionary<string, string>? AlsoInSpec(
        IDictionary<string, string>? found, IDictionary<string, string>? given) =>
        given is null ? null : found?.Where(each => given.ContainsKey(each.Key)).ToDictionary();

    private static JsonElement JsonOf(object part) => JsonSerializer.SerializeToElement(part, KubernetesJson.Options);
}
