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

    /// <summary>The member's data directory. It is a subdirectory of the data volume, so that other files can be stored
    /// on the same volume.</summary>
    internal const string DataDirectory = $"{DataFolder}/data";

    internal const string LogDirectory = $"{LogFolder}/wal";

    /// <summary>The path of a file that records that the member's volume once had data. The file is in the pod's
    /// temporary directory and not on that volume, so the file survives if the volume is emptied.</summary>
    internal const string HasDataFile = "/tmp/has-data";

    /// <summary>Builds a member's pod: the template that all of the member's pods share, plus the settings that depend
    /// on how this pod starts. Only the template counts for <see cref="HashOf"/>.</summary>
    /// <param name="initialCluster">The value of --initial-cluster, which is used only if the member joins a
    /// cluster.</param>
    /// <param name="start">How the member starts, for example whether it forms a new cluster, joins one, resumes from
    /// its own data, or is the survivor from which a cluster that has lost its quorum is rebuilt.</param>
    /// <param name="isServing">Whether the pod gets the label by which the clients' Service selects it.</param>
    public static V1Pod Build(
        ClusterLayout layout, string member, PodStart start, string initialCluster, bool isServing)
    {
        V1Pod pod = Template(layout, member);
        V1Container container = pod.Spec.Containers![0];
        string initialMembers =
            start == PodStart.JoinCluster ? initialCluster : $"{member}={layout.PeerUrlOf(member)}";
        container.Args =
        [
            .. container.Args!.Select(flag => NodeFlags.WithCurrentPeerUrl(flag, layout, member)),
            .. PeerAdmission.Flags(layout, member),
            $"--initial-cluster={initialMembers}",
            $"--initial-cluster-state={(start == PodStart.FormCluster ? "new" : "existing")}",

            // A restarted container still has its bootstrap flags. The file that --data-marker names records that the
            // volume once had data, which keeps kv-node from bootstrapping again if the volume was emptied.
            .. start is PodStart.FormCluster or PodStart.JoinCluster ? new[] { $"--data-marker={HasDataFile}" } : [],
            .. start == PodStart.Survive ? new[] { "--force-new-cluster=true" } : [],
        ];

        // The following settings are added outside the hashed template, because a change to them does not justify
        // restarting the members.
        container.ImagePullPolicy = layout.PullPolicyOf(layout.MemberImage);
        pod.Spec.ImagePullSecrets = layout.PullSecrets();
        container.Env =
        [
            .. container.Env!,
            .. NodeVariables.ForEtcdctl(layout, member, ClientTlsFolder),
            .. RoomKeeping.VariablesOf(layout, pod),

            // With this variable, a member that is still starting refuses connections instead of queueing them, so the
            // operator's calls fail at once instead of timing out.
            new V1EnvVar { Name = "KV_LISTEN_WHEN_READY", Value = "true" },
        ];
        pod.Metadata.Annotations![Names.TemplateHash] = HashOf(layout);
        if (start == PodStart.JoinCluster)
            pod.Metadata.Annotations[Names.InitialCluster] = initialCluster;
        if (isServing)
            pod.Metadata.Labels![Names.Serving] = "true";
        return pod;
    }

    /// <summary>Returns the hash of the members' pod template. A pod that is annotated with another hash is outdated.
    /// The hash covers the pod as the operator builds it, and not as it is stored, because the API server adds defaults
    /// and may rewrite images. The further host names that peers may have are hashed too, although their flag is not in
    /// the template.</summary>
    public static string HashOf(ClusterLayout layout)
    {
        V1Pod pod = Template(layout, "member");
        pod.Metadata.OwnerReferences = null;
        pod.Status = new V1PodStatus(); // The hashes of running pods include an empty status.
        string text = Sorted(KubernetesJson.SerializeToNode(pod))!.ToJsonString() +
            string.Join(',', PeerAdmission.ExtraHosts(layout));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, 8));
    }

    internal static bool HasFlag(V1Pod pod, string prefix) => FindFlag(pod, prefix) is not null;

    /// <summary>Reads from the flags of a member's pod whether a port accepts plain text, TLS or both. A port that
    /// accepts both is always reported as <see cref="TlsMode.PlainPreferred"/>.</summary>
    /// <returns>Null if the pod runs no member, and so has no HTTP or HTTPS listen URL for the port.</returns>
    internal static TlsMode? ModeOf(V1Pod pod, TlsPort port)
    {
        string prefix = port == TlsPort.Client ? "--listen-client-urls=" : "--listen-peer-urls=";
        if (FindFlag(pod, prefix) is not { } urls)
            return null;

        bool acceptsPlainText = urls.Contains("http:", StringComparison.Ordinal);
        bool acceptsTls = urls.Contains("https:", StringComparison.Ordinal);
        if (acceptsPlainText)
            return acceptsTls ? TlsMode.PlainPreferred : TlsMode.Plain;
        return acceptsTls ? TlsMode.Tls : null;
    }

    /// <summary>Returns the first argument of the kv-node container that starts with the prefix, or null if there is
    /// no such argument.</summary>
    private static string? FindFlag(V1Pod pod, string prefix) =>
        pod.Spec.Containers?.FirstOrDefault(container => container.Name == Container)?.Args?
            .FirstOrDefault(argument => argument.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Returns a copy of the JSON with the keys of every object sorted, so that the order of labels and other
    /// maps does not affect the template hash.</summary>
    private static JsonNode? Sorted(JsonNode? node) => node switch
    {
        JsonObject members => new JsonObject(
            members.OrderBy(member => member.Key, StringComparer.Ordinal)
                .Select(member => KeyValuePair.Create(member.Key, Sorted(member.Value)))),
        JsonArray items => new JsonArray([.. items.Select(Sorted)]),
        _ => node?.DeepClone(),
    };

    /// <summary>Builds the part of a member's pod that follows from the cluster's spec alone, without the flags that
    /// say whether the member forms or joins a cluster. This part is hashed, so any change to it restarts the
    /// members.</summary>
    private static V1Pod Template(ClusterLayout layout, string member)
    {
        KvClusterSpec spec = layout.Spec;
        V1ObjectMeta metadata = layout.OwnedMetadata(member);
        metadata.Labels![Names.Member] = member;
        AddMissing(metadata.Labels, spec.PodMetadata?.Labels);
        AddMissing(metadata.Annotations!, spec.PodMetadata?.Annotations);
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
                Containers = [NodeContainer(layout, member)],
                Volumes = Volumes(layout, member),
            },
        };
        PodExtras.AddTo(pod.Spec, spec.Pod);
        return pod;
    }

    /// <summary>Builds the kv-node container of a member's pod, with its flags, variables, ports, probes and
    /// mounts.</summary>
    private static V1Container NodeContainer(ClusterLayout layout, string member) => new()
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

        // The startup probe allows 15 minutes, because kv-node may have to replay a long log. After startup, the
        // liveness probe restarts a hung member in 30 seconds, and the readiness probe keeps client traffic from a
        // member that has no leader.
        StartupProbe = Probe("/livez", period: 1, failures: 900),
        LivenessProbe = Probe("/livez", period: 5, failures: 6),
        ReadinessProbe = Probe("/readyz", period: 2, failures: 2),
        SecurityContext = RestrictedProfile.OfContainer(),
        TerminationMessagePolicy = "FallbackToLogsOnError",
        VolumeMounts = VolumeMounts(layout),
    };

    /// <summary>Returns the mounts of a member's kv-node container: the data and /tmp and, if the spec uses them, the
    /// volume for the write-ahead log, the certificates and the key that signs JWTs.</summary>
    private static List<V1VolumeMount> VolumeMounts(ClusterLayout layout)
    {
        List<V1VolumeMount> mounts =
        [
            new V1VolumeMount { Name = "data", MountPath = DataFolder },
            new V1VolumeMount { Name = "tmp", MountPath = "/tmp" },
        ];
        if (layout.Spec.Storage.Log is not null)
            mounts.Add(new V1VolumeMount { Name = "log", MountPath = LogFolder });
        if (layout.HasClientTls)
            mounts.Add(ReadOnlyMount("client-tls", ClientTlsFolder));
        if (layout.HasPeerTls)
            mounts.Add(ReadOnlyMount("peer-tls", PeerTlsFolder));
        if (layout.Spec.Auth?.Jwt is not null)
            mounts.Add(ReadOnlyMount(JwtVolume, NodeFlags.JwtFolder));
        return mounts;
    }

    private static V1VolumeMount ReadOnlyMount(string name, string path) =>
        new() { Name = name, MountPath = path, ReadOnlyProperty = true };

    /// <summary>Returns the volumes of a member's pod: the data claim and /tmp and, if the spec uses them, the claim
    /// for the write-ahead log and the Secrets with the certificates and the key that signs JWTs.</summary>
    private static List<V1Volume> Volumes(ClusterLayout layout, string member)
    {
        List<V1Volume> volumes =
        [
            ClaimVolume("data", ClusterLayout.VolumeNameOf(member)),
            new V1Volume { Name = "tmp", EmptyDir = new V1EmptyDirVolumeSource() },
        ];

        // While a port's certificate issuer changes, members mount the "bridge" instead of the issuer's Secret. The
        // bridge can hold the CAs of both issuers.
        string SecretOf(TlsPort port, string issued) =>
            layout.TlsState.Of(port).MountsBridge ? layout.BridgeSecretOf(port) : issued;
        if (layout.Spec.Storage.Log is not null)
            volumes.Add(ClaimVolume("log", ClusterLayout.LogVolumeNameOf(member)));
        if (layout.HasClientTls)
            volumes.Add(SecretVolume("client-tls", SecretOf(TlsPort.Client, layout.ClientTlsSecret)));
        if (layout.HasPeerTls)
            volumes.Add(SecretVolume("peer-tls", SecretOf(TlsPort.Peer, layout.PeerTlsSecret)));
        if (layout.Spec.Auth?.Jwt is { } jwt)
            volumes.Add(SecretVolume(JwtVolume, jwt.SecretName));
        return volumes;
    }

    private static V1Volume ClaimVolume(string name, string claim) =>
        new() { Name = name, PersistentVolumeClaim = new V1PersistentVolumeClaimVolumeSource { ClaimName = claim } };

    private static V1Volume SecretVolume(string name, string secret) => new()
    {
        Name = name,
        Secret = new V1SecretVolumeSource { SecretName = secret, DefaultMode = 0x1A0 /* 0640 */ },
    };

    /// <summary>Builds an HTTP probe. Probes use the metrics port, because that port needs no certificate and carries
    /// no client traffic.</summary>
    private static V1Probe Probe(string path, int period, int failures) => new()
    {
        HttpGet = new V1HTTPGetAction { Path = path, Port = "metrics" },
        PeriodSeconds = period,
        TimeoutSeconds = 5,
        FailureThreshold = failures,
    };

    private static void AddMissing(IDictionary<string, string> to, IDictionary<string, string>? from)
    {
        foreach ((string key, string value) in from ?? new Dictionary<string, string>())
            to.TryAdd(key, value);
    }
}
