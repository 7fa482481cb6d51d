using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>Keeps the author of a KvCluster from using the operator's right to create pods for
/// <see cref="HostAccess"/>. The limit applies to new and changed settings, so that a cluster which already has such
/// access keeps running. </summary>
internal static class TenantLimits
{
    private const int ShownMax = 5;

    /// <summary>Returns the settings with access to the host that the cluster's spec may not have.</summary>
    public static string[] FindRefused(V1KvCluster cluster, OperatorDefaults defaults)
    {
        if (defaults.AllowsHostAccess)
            return [];
        string[] asked = HostAccess.Of(cluster.Spec);
        if (asked.Length == 0 || StoredValidity.IsAccepted(cluster))
            return [];
        KvClusterSpec? last = MemberSettings.WithTemplate(cluster.Spec, cluster.Status?.Settings?.LastValid);
        return last is not null && AddsNothing(cluster.Spec, last) ? [] : asked;
    }

    /// <summary>Returns the KvCluster's spec, without its pod settings if the operator refuses them. Jobs and helper
    /// pods are built by controllers that do not wait for the status to report a refusal.</summary>
    public static KvClusterSpec AllowedSpecOf(V1KvCluster cluster, OperatorDefaults defaults)
    {
        if (FindRefused(cluster, defaults).Length == 0)
            return SecuritySettings.SpecOf(cluster);
        if (MemberSettings.WithLastValid(cluster) is { } valid)
            return valid;
        KvClusterSpec spec = KubernetesJson.Clone(SecuritySettings.SpecOf(cluster));
        (spec.Pod, spec.PodMetadata) = (null, null);
        return spec;
    }

    /// <summary>Whether a member of the cluster already runs with all these settings. That is the only evidence left
    /// after the status has been lost.</summary>
    public static bool AreRunning(string[] settings, V1KvCluster cluster, IEnumerable<V1Pod> pods) => pods.Any(
        pod => pod.GetAnnotation(Names.ClusterUid) == cluster.Uid() && !settings.Except(HostAccess.Of(pod)).Any());

    public static string Describe(string[] refused) =>
        $"The spec asks for access to the node: {string.Join(", ", refused.Take(ShownMax))}. Remove that, or ask the " +
        "operator's administrator to set config.allowHostAccess in the operator's chart (--allow-host-access).";

    // Any new container or mount counts, because it could use the privileges or the volumes that the pod has already.
    private static bool AddsNothing(KvClusterSpec spec, KvClusterSpec last) =>
        !HostAccess.Of(spec).Except(HostAccess.Of(last)).Any() &&
        PartsOf(spec.Pod).All(part => PartsOf(last.Pod).Any(known => JsonElement.DeepEquals(part, known)));

    private static JsonElement[] PartsOf(PodSpec? pod) =>
    [
        .. pod?.Containers ?? [], .. pod?.InitContainers ?? [], .. pod?.Volumes ?? [], .. pod?.VolumeMounts ?? [],
        .. pod?.SecurityContext is { } context ? [context] : Array.Empty<JsonElement>(),
    ];
}
