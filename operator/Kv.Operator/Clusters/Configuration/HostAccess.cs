using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>Lists the settings of a pod that reach beyond its namespace. These are the settings that the Pod Security
/// Standard "baseline" forbids, and the volumes that the kubelet attaches without a claim, such as an NFS export. Each
/// result is a phrase for a message, and is the same for a spec and for the pod that was built from it.</summary>
internal static class HostAccess
{
    private const string AppArmorAnnotation = "container.apparmor.security.beta.kubernetes.io/";

    private static readonly string[] VolumeFields =
    [
        "name", "configMap", "csi", "downwardAPI", "emptyDir", "ephemeral", "image", "persistentVolumeClaim",
        "projected", "secret",
    ];

    // Container runtimes grant these capabilities anyway.
    private static readonly string[] Capabilities =
    [
        "AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD", "NET_BIND_SERVICE", "SETFCAP",
        "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT",
    ];

    private static readonly string[] Sysctls =
    [
        "kernel.shm_rmid_forced", "net.ipv4.ip_local_port_range", "net.ipv4.ip_local_reserved_ports",
        "net.ipv4.ip_unprivileged_port_start", "net.ipv4.ping_group_range", "net.ipv4.tcp_fin_timeout",
        "net.ipv4.tcp_keepalive_intvl", "net.ipv4.tcp_keepalive_probes", "net.ipv4.tcp_keepalive_time",
        "net.ipv4.tcp_rmem", "net.ipv4.tcp_syncookies", "net.ipv4.tcp_wmem",
    ];

    private static readonly string[] SeLinuxTypes =
        ["", "container_t", "container_init_t", "container_kvm_t", "container_engine_t"];

    /// <summary>A spec has no field for the host's network, processes or IPC, so only its containers, volumes, security
    /// context and annotations can ask for access.</summary>
    public static string[] Of(KvClusterSpec spec) => Of(
        Read<V1Container>(spec.Pod?.Containers).Concat(Read<V1Container>(spec.Pod?.InitContainers)),
        Read<V1Volume>(spec.Pod?.Volumes),
        spec.Pod?.SecurityContext is { } context ? Read<V1PodSecurityContext>([context]).FirstOrDefault() : null,
        spec.PodMetadata?.Annotations);

    public static string[] Of(V1Pod pod) => Of(
        pod.Spec.Containers.Concat(pod.Spec.InitContainers ?? []),
        pod.Spec.Volumes ?? [],
        pod.Spec.SecurityContext,
        pod.Metadata.Annotations);

    private static string[] Of(
        IEnumerable<V1Container> containers,
        IEnumerable<V1Volume> volumes,
        V1PodSecurityContext? context,
        IDictionary<string, string>? annotations) =>
    [
        .. containers.SelectMany(each => OfContainer(each).Select(what => $"{what} in the container {each.Name}")),
        .. volumes.SelectMany(OfVolume),
        .. context is null ? [] : OfPodContext(context).Select(what => $"{what} in spec.pod.securityContext"),
        .. annotations?.Where(LiftsProfile).Select(each => $"the annotation {each.Key}: {each.Value}") ?? [],
    ];

    private static IEnumerable<string> OfContainer(V1Container container)
    {
        V1SecurityContext context = container.SecurityContext ?? new();
        if (context.Privileged == true)
            yield return "privileged";
        if (context.ProcMount is not (null or "Default"))
            yield return $"procMount {context.ProcMount}";
        foreach (string? capability in context.Capabilities?.Add?.Except(Capabilities) ?? [])
            yield return $"the capability {capability}";
        foreach (V1ContainerPort port in container.Ports?.Where(each => each?.HostPort is not (null or 0)) ?? [])
            yield return $"hostPort {port.HostPort}";
        foreach (string host in HostsOfHandlers(container))
            yield return $"a probe or hook for the host {host}";
        foreach (string what in OfProfiles(
            context.SeccompProfile, context.AppArmorProfile, context.SeLinuxOptions, context.WindowsOptions))
        {
            yield return what;
        }
    }

    // The kubelet calls such a host from the node's own network.
    private static IEnumerable<string> HostsOfHandlers(V1Container container)
    {
        V1Probe?[] probes = [container.StartupProbe, container.LivenessProbe, container.ReadinessProbe];
        V1LifecycleHandler?[] hooks = [container.Lifecycle?.PostStart, container.Lifecycle?.PreStop];
        return probes.SelectMany(each => new[] { each?.HttpGet?.Host, each?.TcpSocket?.Host })
            .Concat(hooks.SelectMany(each => new[] { each?.HttpGet?.Host, each?.TcpSocket?.Host }))
            .OfType<string>().Where(host => host != "");
    }

    private static IEnumerable<string> OfPodContext(V1PodSecurityContext context) =>
        OfProfiles(context.SeccompProfile, context.AppArmorProfile, context.SeLinuxOptions, context.WindowsOptions)
            .Concat((context.Sysctls ?? []).Select(each => each?.Name).Except(Sysctls)
                .Select(name => $"the sysctl {name}"));

    private static IEnumerable<string> OfProfiles(
        V1SeccompProfile? seccomp,
        V1AppArmorProfile? appArmor,
        V1SELinuxOptions? seLinux,
        V1WindowsSecurityContextOptions? windows)
    {
        if (seccomp?.Type == "Unconfined")
            yield return "seccompProfile Unconfined";
        if (appArmor?.Type == "Unconfined")
            yield return "appArmorProfile Unconfined";
        if (!SeLinuxTypes.Contains(seLinux?.Type ?? "") || $"{seLinux?.User}{seLinux?.Role}" != "")
            yield return "an SELinux user, role or type";
        if (windows?.HostProcess == true)
            yield return "hostProcess";
    }

    private static IEnumerable<string> OfVolume(V1Volume volume) => KubernetesJson.SerializeToNode(volume).AsObject()
        .Where(field => field.Value is not null && !VolumeFields.Contains(field.Key))
        .Select(field => $"the {field.Key} volume {volume.Name}");

    private static bool LiftsProfile(KeyValuePair<string, string> annotation) =>
        annotation.Key.StartsWith(AppArmorAnnotation, StringComparison.Ordinal) &&
        annotation.Value is not (null or "" or "runtime/default") &&
        !annotation.Value.StartsWith("localhost/", StringComparison.Ordinal);

    // No pod can be built from a list that cannot be read, and the validation of the spec reports that list.
    private static T[] Read<T>(IList<JsonElement>? items)
    {
        try
        {
            return [.. (items ?? []).Select(item => item.Deserialize<T>(KubernetesJson.Options)).OfType<T>()];
        }
        catch (JsonException)
        {
            return [];
        }
    }
}
