using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Builds a member's pod. The pod meets the restricted Pod Security Standard and gets only the settings it
/// needs to start.</summary>
public static class MemberPod
{
    internal const string DataFolder = "/var/lib/kv";
    internal const string LogFolder = "/var/lib/kv-log";
    internal const string ClientTlsFolder = "/etc/kv/client-tls";
    internal const string PeerTlsFolder = "/etc/kv/peer-tls";

    internal const string Container = "kv-node";
    internal const string JwtVolume = "jwt";

    /// <summary>A subdirectory of the volume, so that other files can be stored next to it.</summary>
    internal const string DataDirectory = $"{DataFolder}/data";

    internal const string LogDirectory = $"{LogFolder}/wal";

    /// <summary>Records that the member has had data. The file is in the pod, so it survives if the volume is emptied.
    /// </summary>
    internal const string HasDataFile = "/tmp/has-data";

    public static V1Pod Build(
        ClusterLayout layout, string member, PodStart start, string initialCluster, bool isServing)
    {
        V1Pod pod = Template(layout, member);
        V1Container container = pod.Spec.Containers![0];
        string reported = start == PodStart.JoinCluster ? initialCluster : $"{member}={layout.PeerUrlOf(member)}";
        container.Args =
        [
            .. container.Args!.Select(flag => NodeFlags.WithCurrentPeerUrl(flag, layout, member)),
            .. PeerAdmission.Flags(layout, member),
            $"--initial-cluster={reported}",
            $"--initial-cluster-state={(start == PodStart.FormCluster ? "new" : "existing")}",

            // A restarted container still has its bootstrap flags. The marker keeps it from bootstrapping again if its
            // volume was emptied.
            .. start is PodStart.FormCluster or PodStart.JoinCluster ? new[] { $"--data-marker={HasDataFile}" } : [],
            .. start == PodStart.Survive ? new[] { "--force-new-cluster=true" } : [],
        ];

        // Added outside the template, because these do not justify restarting members.
        container.ImagePullPolicy = layout.PullPolicyOf(layout.MemberImage);
        pod.Spec.ImagePullSecrets = layout.PullSecrets();
        container.Env =
        [
            .. container.Env!,
            .. NodeVariables.ForEtcdctl(layout, member, ClientTlsFolder),

            // A starting member then refuses connections instead of queueing them, so the operator need not time out.
            new V1EnvVar { Name = "KV_LISTEN_WHEN_READY", Value = "true" },
        ];
        pod.Metadata.Annotations![Names.TemplateHash] = HashOf(layout);
        if (start == PodStart.JoinCluster)
            pod.Metadata.Annotations[Names.InitialCluster] = initialCluster;
        if (isServing)
            pod.Metadata.Labels![Names.Serving] = "true";
        return pod;
    }

    /// <summary>The hash that detects outdated pods. It covers the pod as the operator builds it, because the API
    /// server adds defaults and may rewrite images.</summary>
    public static string HashOf(ClusterLayout layout)
    {
        V1Pod pod = Template(layout, "member");
        pod.Metadata.OwnerReferences = null;
        pod.Status = new V1PodStatus(); // The hashes of running pods include an empty status.
        string text = Sorted(KubernetesJson.SerializeToNode(pod))!.ToJsonString() +
            string.Join(',', PeerAdmission.ExtraHosts(layout));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, 8));
    }

    internal static bool HasFlag(V1Pod pod, string prefix) =>
        pod.Spec.Containers?.FirstOrDefault(container => container.Name == Container)?.Args?
            .Any(argument => argument.StartsWith(prefix, StringComparison.Ordinal)) == true;

    /// <summary>What a port of the pod accepts; null if the pod runs no member.</summary>
    internal static TlsMode? ModeOf(V1Pod pod, TlsPort port)
    {
        string flag = port == TlsPort.Client ? "--listen-client-urls=" : "--listen-peer-urls=";
        string? urls = pod.Spec.Containers?.FirstOrDefault(container => container.Name == Container)?.Args?
            .FirstOrDefault(argument => argument.StartsWith(flag, StringComparison.Ordinal));
        return (urls?.Contains("http:", StringComparison.Ordinal), urls?.Contains("https:", StringComparison.Ordinal))
            switch
        {
            (true, true) => TlsMode.PlainPreferred,
            (true, _) => TlsMode.Plain,
            (_, true) => TlsMode.Tls,
            _ => null,
        };
    }

    /// <summary>Sorts object keys, so that the order of labels and other maps does not affect the hash.</summary>
    private static JsonNode? Sorted(JsonNode? node) => node switch
    {
        JsonObject members => new JsonObject(
            members.OrderBy(member => member.Key, StringComparer.Ordinal)
                .Select(member => KeyValuePair.Create(member.Key, Sorted(member.Value)))),
        JsonArray items => new JsonArray([.. items.Select(Sorted)]),
        _ => node?.DeepClone(),
    };

    private static V1Pod Template(ClusterLayout layout, string member)
    {
        KvClusterSpec spec = layout.Spec;
        V1ObjectMeta metadata = layout.OwnedMetadata(member);
        metadata.Labels![Names.Member] = member;
        Add(metadata.Labels, spec.PodMetadata?.Labels);
        Add(metadata.Annotations!, spec.PodMetadata?.Annotations);
        var pod = new V1Pod
        {
            Metadata = metadata,
            Spec = new V1PodSpec
            {
                Hostname = member,
                Subdomain = layout.PeerService,
                AutomountServiceAccountToken = false,
                EnableServiceLinks = false,
                TerminationGracePeriodSeconds = 30,
                ImagePullSecrets = spec.ImagePullSecrets,
                ServiceAccountName = spec.Scheduling?.ServiceAccountName,
                PriorityClassName = spec.Scheduling?.PriorityClassName,
                NodeSelector = spec.Scheduling?.NodeSelector,
                Tolerations = spec.Scheduling?.Tolerations,
                Affinity = Spread.Affinity(layout),
                TopologySpreadConstraints = Spread.OverZones(layout),
                SecurityContext = RestrictedProfile.OfPod(spec),
                Containers = [Node(layout, member)],
                Volumes = Volumes(layout, member),
            },
        };
        PodExtras.AddTo(pod.Spec, spec.Pod);
        return pod;
    }

    private static V1Container Node(ClusterLayout layout, string member) => new()
    {
        Name = Container,
        Image = layout.MemberImage,
        ImagePullPolicy = layout.Spec.ImagePullPolicy.ToString(),
        Args = [.. NodeFlags.Of(layout, member)],
        Env = [.. NodeVariables.Of(layout, member)],
        Ports =
        [
            new V1ContainerPort { Name = "client", ContainerPort = ClusterLayout.ClientPort },
            new V1ContainerPort { Name = "peer", ContainerPort = ClusterLayout.PeerPort },
            new V1ContainerPort { Name = "metrics", ContainerPort = ClusterLayout.MetricsPort },
        ],
        Resources = layout.Spec.Resources,

        // Startup may replay a long log. After startup, a hung member is restarted in 30 seconds, and a member without
        // a leader gets no client traffic.
        StartupProbe = Probe("/livez", period: 1, failures: 900),
        LivenessProbe = Probe("/livez", period: 5, failures: 6),
        ReadinessProbe = Probe("/readyz", period: 2, failures: 2),
        SecurityContext = RestrictedProfile.OfContainer(),
        TerminationMessagePolicy = "FallbackToLogsOnError",
        VolumeMounts =
        [
            new V1VolumeMount { Name = "data", MountPath = DataFolder },
            new V1VolumeMount { Name = "tmp", MountPath = "/tmp" },
            .. layout.Spec.Storage.Log is null
                ? []
                : new[] { new V1VolumeMount { Name = "log", MountPath = LogFolder } },
            .. layout.HasClientTls ? [Mount("client-tls", ClientTlsFolder)] : Array.Empty<V1VolumeMount>(),
            .. layout.HasPeerTls ? [Mount("peer-tls", PeerTlsFolder)] : Array.Empty<V1VolumeMount>(),
            .. layout.Spec.Auth?.Jwt is null ? [] : new[] { Mount(JwtVolume, NodeFlags.JwtFolder) },
        ],
    };

    private static V1VolumeMount Mount(string name, string path) =>
        new() { Name = name, MountPath = path, ReadOnlyProperty = true };

    private static List<V1Volume> Volumes(ClusterLayout layout, string member)
    {
        List<V1Volume> volumes =
        [
            Claim("data", ClusterLayout.VolumeNameOf(member)),
            new V1Volume { Name = "tmp", EmptyDir = new V1EmptyDirVolumeSource() },
        ];
        string SecretOf(TlsPort port, string issued) =>
            layout.TlsState.Of(port).MountsBridge ? layout.BridgeSecretOf(port) : issued;
        if (layout.Spec.Storage.Log is not null)
            volumes.Add(Claim("log", ClusterLayout.LogVolumeNameOf(member)));
        if (layout.HasClientTls)
            volumes.Add(Certificates("client-tls", SecretOf(TlsPort.Client, layout.ClientTlsSecret)));
        if (layout.HasPeerTls)
            volumes.Add(Certificates("peer-tls", SecretOf(TlsPort.Peer, layout.PeerTlsSecret)));
        if (layout.Spec.Auth?.Jwt is { } jwt)
            volumes.Add(Certificates(JwtVolume, jwt.SecretName));
        return volumes;
    }

    private static V1Volume Claim(string name, string claim) =>
        new() { Name = name, PersistentVolumeClaim = new V1PersistentVolumeClaimVolumeSource { ClaimName = claim } };

    private static V1Volume Certificates(string name, string secret) => new()
    {
        Name = name,
        Secret = new V1SecretVolumeSource { SecretName = secret, DefaultMode = 0x1A0 /* 0640 */ },
    };

    /// <summary>Probes use the metrics port, which needs no certificate and carries no client traffic.</summary>
    private static V1Probe Probe(string path, int period, int failures) => new()
    {
        HttpGet = new V1HTTPGetAction { Path = path, Port = "metrics" },
        PeriodSeconds = period,
        TimeoutSeconds = 5,
        FailureThreshold = failures,
    };

    private static void Add(IDictionary<string, string> to, IDictionary<string, string>? from)
    {
        foreach ((string key, string value) in from ?? new Dictionary<string, string>())
            to.TryAdd(key, value);
    }
}
