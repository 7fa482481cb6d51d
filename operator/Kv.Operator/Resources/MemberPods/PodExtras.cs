using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Adds the user's extra flags, containers, volumes and mounts from spec.pod to a member's pod.</summary>
internal static class PodExtras
{
    /// <summary>Adds the user's extra flags, mounts, containers, init containers and volumes from spec.pod to a
    /// member's pod.</summary>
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

    /// <summary>Checks spec.pod for problems that the API server cannot detect. Returns a message about the first
    /// problem, or null if there is no problem.</summary>
    public static string? ProblemOf(ClusterLayout layout)
    {
        if (layout.Spec.Pod is not { } extras)
            return null;
        string partBeingParsed = "spec.pod.securityContext";
        try
        {
            // The result is not needed. The call only shows whether the user's security context can be parsed.
            _ = RestrictedProfile.OfPod(layout.Spec);
            partBeingParsed = "A container, volume or mount in spec.pod";
            IEnumerable<V1Container> containers =
                Read<V1Container>(extras.Containers).Concat(Read<V1Container>(extras.InitContainers));
            List<V1Volume> volumes = Read<V1Volume>(extras.Volumes);
            if (ProblemOfNames("container", containers.Select(each => each.Name), Reserved.Containers) is { } container)
                return container;
            if (ProblemOfNames("volume", volumes.Select(each => each.Name), Reserved.Volumes) is { } volume)
                return volume;

            List<V1VolumeMount> mounts = Read<V1VolumeMount>(extras.VolumeMounts);
            string? mountProblem = mounts.Select(ProblemOf).FirstOrDefault(each => each is not null);
            return mountProblem
                ?? extras.Flags?.Select(flag => ProblemOf(layout, flag)).FirstOrDefault(each => each is not null);
        }
        catch (JsonException exception)
        {
            return $"{partBeingParsed} is not valid: {JsonFaults.Describe(exception)}";
        }
    }

    public static bool IsReserved(string flag) =>
        Reserved.Flags.Any(prefix => $"{flag.TrimStart('-')}=".StartsWith(prefix, StringComparison.Ordinal));

    private static string? ProblemOfNames(string kind, IEnumerable<string> names, string[] reserved) =>
        names.FirstOrDefault(reserved.Contains) is { } taken
            ? $"spec.pod has a {kind} named {taken}, but the operator uses that name. Choose another name."
            : null;

    /// <summary>Returns a message if the user's mount is at or below the member's data or log folder, and otherwise
    /// null. Such a mount would hide the data, so the member would start empty and write to a volume that is not
    /// kept.</summary>
    private static string? ProblemOf(V1VolumeMount mount)
    {
        string path = Path.GetFullPath(mount.MountPath ?? "", "/").TrimEnd('/') + "/";
        bool hidesData = new[] { MemberPod.DataFolder, MemberPod.LogFolder }
            .Any(folder => path.StartsWith(folder + "/", StringComparison.Ordinal));
        return hidesData
            ? $"spec.pod.volumeMounts would hide the member's data at {mount.MountPath}. Choose another path."
            : null;
    }

    /// <summary>Returns a message if a user may not pass this flag to the members through spec.pod.flags, and otherwise
    /// null. A flag is forbidden if it is on the list of reserved flags, or if the operator sets it for this
    /// cluster.</summary>
    private static string? ProblemOf(ClusterLayout layout, string flag)
    {
        string name = flag.TrimStart('-').Split('=')[0];
        bool isForbidden = IsReserved(flag) ||
            NodeFlags.Of(layout, "member").Any(own => own.StartsWith($"--{name}=", StringComparison.Ordinal));
        return isForbidden
            ? $"spec.pod.flags cannot have --{name}, because the operator sets it or it endangers the data."
            : null;
    }

    public static List<T> Read<T>(IList<JsonElement>? items) =>
        [.. (items ?? []).Select(item => item.Deserialize<T>(KubernetesJson.Options)).OfType<T>()];
}
