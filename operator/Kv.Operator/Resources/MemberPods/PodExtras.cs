using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Adds spec.pod to a member's pod.</summary>
internal static class PodExtras
{
    /// <exception cref="JsonException">A part of spec.pod is invalid.</exception>
    public static void AddTo(V1PodSpec pod, PodSpec? extras)
    {
        if (extras is null)
            return;
        V1Container node = pod.Containers![0];
        node.Args = [.. node.Args!, .. extras.Flags ?? []];
        node.VolumeMounts = [.. node.VolumeMounts!, .. Read<V1VolumeMount>(extras.VolumeMounts)];
        pod.Containers = [node, .. Read<V1Container>(extras.Containers)];
        pod.InitContainers = Read<V1Container>(extras.InitContainers) is { Count: > 0 } first ? first : null;
        pod.Volumes = [.. pod.Volumes!, .. Read<V1Volume>(extras.Volumes)];
    }

    /// <summary>Checks spec.pod for errors that the API server cannot detect. Returns null if there are none.</summary>
    public static string? ProblemOf(ClusterLayout layout)
    {
        if (layout.Spec.Pod is not { } extras)
            return null;
        string part = "spec.pod.securityContext";
        try
        {
            _ = RestrictedProfile.OfPod(layout.Spec);
            part = "A container, volume or mount in spec.pod";
            IEnumerable<V1Container> containers =
                Read<V1Container>(extras.Containers).Concat(Read<V1Container>(extras.InitContainers));
            List<V1Volume> volumes = Read<V1Volume>(extras.Volumes);
            return ProblemOfNames("container", containers.Select(each => each.Name), Reserved.Containers)
                ?? ProblemOfNames("volume", volumes.Select(each => each.Name), Reserved.Volumes)
                ?? Read<V1VolumeMount>(extras.VolumeMounts).Select(ProblemOf).FirstOrDefault(each => each is not null)
                ?? extras.Flags?.Select(flag => ProblemOf(layout, flag)).FirstOrDefault(each => each is not null);
        }
        catch (JsonException exception)
        {
            return $"{part} is not valid: {exception.Message}";
        }
    }

    public static bool IsReserved(string flag) =>
        Reserved.Flags.Any(prefix => $"{flag.TrimStart('-')}=".StartsWith(prefix, StringComparison.Ordinal));

    private static string? ProblemOfNames(string kind, IEnumerable<string> names, string[] reserved) =>
        names.FirstOrDefault(reserved.Contains) is { } taken
            ? $"spec.pod has a {kind} named {taken}, which is one of the operator's. Choose another name."
            : null;

    // A member would start empty on top of such a mount, and write to a volume that is not kept.
    private static string? ProblemOf(V1VolumeMount mount)
    {
        string path = Path.GetFullPath(mount.MountPath ?? "", "/").TrimEnd('/') + "/";
        return new[] { MemberPod.DataFolder, MemberPod.LogFolder }
            .Any(folder => path.StartsWith(folder + "/", StringComparison.Ordinal))
            ? $"spec.pod.volumeMounts would hide the member's data at {mount.MountPath}. Choose another path."
            : null;
    }

    private static string? ProblemOf(ClusterLayout layout, string flag)
    {
        string name = flag.TrimStart('-').Split('=')[0];
        bool isOwn = IsReserved(flag) ||
            NodeFlags.Of(layout, "member").Any(own => own.StartsWith($"--{name}=", StringComparison.Ordinal));
        return isOwn
            ? $"spec.pod.flags cannot have --{name}, because the operator sets it or it endangers the data."
            : null;
    }

    public static List<T> Read<T>(IList<JsonElement>? items) =>
        [.. (items ?? []).Select(item => item.Deserialize<T>(KubernetesJson.Options)).OfType<T>()];
}
