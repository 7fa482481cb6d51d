using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>The names, addresses and effective settings of one cluster, with defaults applied. All schemes and hosts
/// come from here, so flags, probes, Services and the operator's own calls stay consistent.</summary>
public sealed class ClusterLayout(V1KvCluster cluster, OperatorDefaults defaults)
{
    public const int ClientPort = 2379;
    public const int PeerPort = 2380;
    public const int MetricsPort = 2381;

    private const long QuotaMax = 32L << 30;
    private const long FormerQuotaMax = 8L << 30;

    public V1KvCluster Cluster => cluster;

    /// <summary>The spec in force. While the spec is refused, it has the members' last valid settings.</summary>
    public KvClusterSpec Spec { get; init; } =
        (cluster.Status?.Settings?.Refused == true ? MemberSettings.WithLastValid(cluster) : null) ?? cluster.Spec;

    /// <summary>The image in the members' pods.</summary>
    public string MemberImage
    {
        get => field ?? Images.ForMembers;
        private init;
    }

    /// <summary>The layout for Jobs and the archiver, which must not share settings that have failed on a member while
    /// others serve.</summary>
    public ClusterLayout Working => cluster.Status is { FailedRollout: not null, Settings.Templates: { } all } status &&
        all.LastOrDefault(each => status.Members?.Any(line => line.Healthy == true && line.Served == each.Hash) == true)
            is { } served
            ? WithTemplate(served.Spec) ?? this
            : this;

    public string Name => cluster.Name();

    public string Namespace => cluster.Namespace() ?? "default";

    public string Uid => cluster.Uid();

    public string PeerService => Names.PeerServiceOf(Name);

    public string ClientService => Names.ClientServiceOf(Name);

    public string AuthoritySecret => $"{Name}-ca";

    /// <summary>What the ports accept, which lags behind the spec during a change.</summary>
    public TlsRecord TlsState => TlsInForce.Recorded(cluster.Status) ?? TlsInForce.Wanted(Spec);

    /// <summary>The settings for which certificates are kept. The members may not use them yet.</summary>
    public TlsSpec? Tls => TlsInForce.Settings(cluster, TlsState);

    public string ClientTlsSecret => Tls?.Client?.SecretName ?? $"{Name}-client-tls";

    public string PeerTlsSecret => Tls?.Peer?.SecretName ?? $"{Name}-peer-tls";

    public string UserTlsSecret => $"{Name}-user-tls";

    public string OperatorNamespace => defaults.OperatorNamespace;

    /// <summary>The users that have their own client certificate.</summary>
    public IEnumerable<string> Users => Tls?.Client is { } tls
        ? new[] { tls.OperatorUser, tls.SnapshotUser }.OfType<string>().Union(tls.Users ?? [])
        : [];

    /// <summary>Whether the operator keeps its own users. That lasts if <c>spec.auth.enabled</c> is removed again.
    /// </summary>
    public bool IsAuthManaged => Spec.Auth?.Enabled is not null || cluster.Status?.Auth?.Managed == true;

    public bool IsAdopting => Spec.Bootstrap?.FromEtcd is not null && cluster.Status?.Adoption?.AdoptedAt is null;

    /// <summary>The source of the cluster's first data. Once the cluster has formed, the spec may lack it, or name
    /// another that was never used.</summary>
    public SnapshotSource? RestoredFrom => cluster.Status?.RestoredFrom ?? Spec.Bootstrap?.FromSnapshot;

    /// <summary>Whether the members are stopped on purpose, or are stopping or starting.</summary>
    public bool IsAsleep => cluster.Status?.Hibernation is { Step: not nameof(HibernationStep.TakingSnapshot) };

    /// <summary>Whether the cluster is a standby, or is being promoted.</summary>
    public bool IsStandby => IsStandbyCluster(cluster);

    /// <summary>Whether the cluster is sealed by its own promotion. Only the seal of a source is in status.seal.
    /// </summary>
    public bool AwaitsSecondMember => cluster.Status?.Seal?.Step is not (SealStep.Sealing or SealStep.Sealed) &&
        cluster.Status?.Problems?.Any(each => each.Reason == nameof(BlockReason.Sealed)) == true;

    public int LeaseWaitSeconds => Spec.Standby?.LeaseWaitSeconds ?? StandbySpec.DefaultLeaseWaitSeconds;

    public bool HasClientTls => TlsState.Client.HasCertificates;

    public bool HasPeerTls => TlsState.Peer.HasCertificates;

    /// <summary>The scheme with which the operator and its Jobs call the members.</summary>
    public string ClientScheme => TlsState.Client.UsesTls ? "https" : "http";

    public string PeerScheme => TlsState.Peer.UsesTls ? "https" : "http";

    public ImageRules Images => new(
        Spec.Image ?? (Spec.Version is { } version ? $"{defaults.ImageRepository}:{version}" : null),
        cluster.Status?.Image,
        $"{defaults.ImageRepository}:{defaults.DefaultVersion}")
    {
        HasFormed = cluster.Status?.ClusterId is not null,
        MemberVersion = cluster.Status?.Version,
        DataVersion = cluster.Status?.DataVersion,
        AllowsAnyVersion = cluster.GetAnnotation(Names.AllowUnsupportedUpgrade) == "true",
        WantsSnapshot = Spec.Upgrade?.SnapshotBefore != false,
        HasSnapshotDestination = UpgradeDestination is not null,
        SnapshotDoneFor =
            cluster.Status?.UpgradeSnapshot is { Step: not nameof(UpgradeSnapshotStep.Taking) } done ? done.From : null,
    };

    /// <summary>Null if the cluster has no recover annotation.</summary>
    public RecoveryRequest? RecoveryRequest => RecoveryRequest.Read(cluster.GetAnnotation(Names.Recover));

    /// <summary>Null if the cluster has no archive, or no destination for it.</summary>
    public SnapshotDestination? ArchiveDestination =>
        Spec.Archive is { } archive ? archive.Destination ?? Spec.Snapshots?.Destination : null;

    /// <summary>Links the archive's timelines across restores. A cluster that has been a standby in between begins a
    /// new line, so its retention spares the writes of the old one, and the old one's mark does not stop it.</summary>
    public string ArchiveOwner => cluster.Status?.SetAside is { } id ? $"{Uid}-{id}" : Uid;

    /// <summary>The Secret with the private key for the cluster's own archive.</summary>
    public string ArchiveIdentitySecret => Spec.Archive?.IdentitySecret ?? IdentitySecret;

    /// <summary>The Secret with the private key for a restore.</summary>
    public string IdentitySecret => RestoredFrom?.IdentitySecret ?? $"{Name}-backup-identity";

    /// <summary>The destination of the pre-upgrade snapshot; null if none is configured.</summary>
    public SnapshotDestination? UpgradeDestination => Spec.Upgrade?.Destination ?? Spec.Snapshots?.Destination;

    /// <summary>The destination of the snapshot that precedes hibernation; null if none is configured.</summary>
    public SnapshotDestination? HibernationDestination => Spec.Snapshots?.Destination ?? Spec.Upgrade?.Destination;

    /// <summary>The address that members bind to, as opposed to the one they advertise.</summary>
    public string ListenAddress => defaults.MemberAddress;

    public OperatorDefaults Defaults => defaults;

    public long VolumeBytes => new ExactQuantity(Spec.Storage.Size).RoundUp();

    /// <summary>The storage quota. By default it is derived from the volume size, and rises only after all volumes have
    /// been expanded.</summary>
    public long QuotaBytes => Spec.Storage.Quota is { } quota
        ? new ExactQuantity(quota).RoundUp()
        : cluster.Status?.DefaultQuota ?? DefaultQuotaBytes;

    /// <summary>A cluster that has run with the cap of earlier releases keeps it, because a new quota would restart its
    /// members. The first release did not record the quota.</summary>
    public long DefaultQuotaBytes => Math.Min(
        cluster.Status is { DefaultQuota: FormerQuotaMax } or { DefaultQuota: null, ClusterId.Length: > 0 }
            ? FormerQuotaMax
            : QuotaMax,
        VolumeBytes / 4 * 3);

    /// <summary>The layout that builds pods from stored settings; null if there are none, or they cannot be read.
    /// </summary>
    public ClusterLayout? WithTemplate(string? settings) =>
        MemberSettings.WithTemplate(Spec, settings) is { Image: { } image } spec
            ? new ClusterLayout(cluster, defaults) { Spec = spec, MemberImage = image }
            : null;

    public string TlsSecretOf(string user) => $"{Name}-user-{user}-tls";

    public string BridgeSecretOf(TlsPort port) => $"{Name}-{(port == TlsPort.Client ? "client" : "peer")}-bridge";

    public string HostOf(string member) => $"{member}.{PeerService}.{Namespace}.svc.{defaults.ClusterDomain}";

    public string PullPolicyOf(string image) =>
        !defaults.PullsDefaultImage && Spec.ImagePullPolicy == ImagePullPolicy.IfNotPresent &&
        image.StartsWith($"{OperatorDefaults.UnpublishedRepository}:", StringComparison.Ordinal)
            ? nameof(ImagePullPolicy.Never)
            : Spec.ImagePullPolicy.ToString();

    public IList<V1LocalObjectReference>? PullSecrets() =>
        Spec.ImagePullSecrets is null && defaults.ImagePullSecrets.Count > 0
            ? [.. defaults.ImagePullSecrets.Select(name => new V1LocalObjectReference { Name = name })]
            : Spec.ImagePullSecrets;

    public string PeerUrlOf(string member) => $"{PeerScheme}://{HostOf(member)}:{PeerPort}";

    public string ClientUrlOf(string member) => $"{ClientScheme}://{HostOf(member)}:{ClientPort}";

    /// <summary>The name of the member with this peer URL; null if the URL is not one of this KvCluster's.</summary>
    public string? MemberAt(string peerUrl)
    {
        if (!Uri.TryCreate(peerUrl, UriKind.Absolute, out Uri? url))
            return null;
        string member = url.Host.Split('.')[0];
        return string.Equals(url.Host, HostOf(member), StringComparison.OrdinalIgnoreCase) ? member : null;
    }

    /// <summary>The DNS names in the members' certificates.</summary>
    public IReadOnlyList<string> ServerNames() =>
    [
        .. NamesOf(ClientService),
        $"*.{PeerService}.{Namespace}.svc",
        $"*.{PeerService}.{Namespace}.svc.{defaults.ClusterDomain}",
        "localhost",
    ];

    /// <summary>The names that only the certificate of the client port has.</summary>
    public IReadOnlyList<string> ExtraNames() =>
        [.. Tls?.Client?.ExtraNames ?? [], .. (Spec.ClientService?.Aliases ?? []).SelectMany(NamesOf)];

    public static bool IsStandbyCluster(V1KvCluster each) =>
        each.Status?.ClusterId is null && (each.Spec.Standby is not null || each.Status?.Standby is not null);

    public static string VolumeNameOf(string member) => $"data-{member}";

    public static string LogVolumeNameOf(string member) => $"log-{member}";

    /// <summary>Null if the claim is not for a log.</summary>
    public static string? MemberOfLog(string claim) =>
        claim.StartsWith(LogVolumeNameOf(""), StringComparison.Ordinal) ? claim[LogVolumeNameOf("").Length..] : null;

    /// <summary>Whether a claim has the name of one of this cluster's members.</summary>
    public bool IsMemberClaim(string claim) => claim.StartsWith(VolumeNameOf($"{Name}-"), StringComparison.Ordinal) &&
        claim[VolumeNameOf($"{Name}-").Length..] is { Length: > 0 } serial && serial.All(char.IsAsciiDigit);

    /// <summary>Whether the operator made this object for a cluster of this name, with whatever UID.</summary>
    public bool IsNamedIn(k8s.IKubernetesObject<V1ObjectMeta> entity) =>
        entity.GetLabel(Names.Cluster) == Name && entity.GetLabel(Names.ManagedBy) == Names.FieldManager &&
        entity.GetAnnotation(Names.ClusterUid) is not null;

    /// <summary>The pod selector of Services and the disruption budget. It must never change.</summary>
    public Dictionary<string, string> Selector() => new()
    {
        [Names.AppName] = Names.AppNameValue,
        [Names.Cluster] = Name,
    };

    public Dictionary<string, string> Labels() => new()
    {
        [Names.AppName] = Names.AppNameValue,
        [Names.AppInstance] = Name,
        [Names.ManagedBy] = Names.FieldManager,
        [Names.Cluster] = Name,
    };

    /// <summary>Metadata for an object that the cluster owns and that is deleted with it.</summary>
    public V1ObjectMeta OwnedMetadata(string name) => new()
    {
        Name = name,
        NamespaceProperty = Namespace,
        Labels = Labels(),
        Annotations = new Dictionary<string, string> { [Names.ClusterUid] = Uid },
        OwnerReferences = [cluster.MakeOwnerReference()],
    };

    private string[] NamesOf(string service) =>
    [
        service,
        $"{service}.{Namespace}",
        $"{service}.{Namespace}.svc",
        $"{service}.{Namespace}.svc.{defaults.ClusterDomain}",
    ];
}
