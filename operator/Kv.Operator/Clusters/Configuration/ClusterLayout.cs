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

    /// <summary>The size of the smallest cluster that keeps its quorum while a member restarts.</summary>
    public const int RollingSizeMin = 3;

    private const long QuotaMax = 32L << 30;
    private const long FormerQuotaMax = 8L << 30;

    public V1KvCluster Cluster => cluster;

    /// <summary>The spec that the operator acts on. This is the KvCluster's own spec, completed by
    /// <see cref="SecuritySettings"/>. While the operator refuses that spec as invalid, the members' settings in it are
    /// replaced by the last valid ones.</summary>
    public KvClusterSpec Spec { get; init; } =
        (cluster.Status?.Settings?.Refused == true ? MemberSettings.WithLastValid(cluster) : null) ??
        TenantLimits.AllowedSpecOf(cluster, defaults);

    /// <summary>The image in the members' pods.</summary>
    public string MemberImage
    {
        get => field ?? Images.ForMembers;
        private init;
    }

    /// <summary>The layout from which Jobs and the archiver are built. After a failed rollout, this layout has the
    /// newest settings with which a healthy member serves, so that those pods do not get the settings that have failed.
    /// In all other cases it is the present layout.</summary>
    public ClusterLayout Working =>
        cluster.Status?.FailedRollout is null ? this : WithTemplate(MemberSettings.LastServed(cluster.Status)) ?? this;

    public string Name => cluster.Name();

    public string Namespace => cluster.Namespace() ?? "default";

    public string Uid => cluster.Uid();

    public string PeerService => Names.PeerServiceOf(Name);

    public string ClientService => Names.ClientServiceOf(Name);

    public string AuthoritySecret => $"{Name}-ca";

    /// <summary>The TLS state that the client and peer ports have now. During a change of TLS, this state lags behind
    /// the spec.</summary>
    public TlsRecord TlsState => TlsInForce.Recorded(cluster.Status) ?? TlsInForce.Wanted(cluster);

    /// <summary>The TLS settings for which the operator maintains certificates; null if neither port needs any. During
    /// a change of TLS, the members may not use these settings yet.</summary>
    public TlsSpec? Tls => TlsInForce.Settings(cluster, TlsState);

    public string ClientTlsSecret => Tls?.Client?.SecretName ?? $"{Name}-client-tls";

    public string PeerTlsSecret => Tls?.Peer?.SecretName ?? $"{Name}-peer-tls";

    public string UserTlsSecret => $"{Name}-user-tls";

    public string OperatorNamespace => defaults.OperatorNamespace;

    /// <summary>The users that have their own client certificate.</summary>
    public IEnumerable<string> Users => Tls?.Client is { } tls
        ? new[] { tls.OperatorUser, tls.SnapshotUser }.OfType<string>().Union(tls.Users ?? [])
        : [];

    /// <summary>Whether the operator manages its own users in the store. Once <c>spec.auth.enabled</c> has been set,
    /// this stays true even if that field is removed again.</summary>
    public bool IsAuthManaged => Spec.Auth?.Enabled is not null || cluster.Status?.Auth?.Managed == true;

    public bool IsAdopting => Spec.Bootstrap?.FromEtcd is not null && cluster.Status?.Adoption?.AdoptedAt is null;

    /// <summary>The snapshot from which the cluster got its first data; null if there is none. The status takes
    /// precedence, because after the cluster has formed, the spec may name no snapshot, or a snapshot that was never
    /// used.</summary>
    public SnapshotSource? RestoredFrom => cluster.Status?.RestoredFrom ?? Spec.Bootstrap?.FromSnapshot;

    /// <summary>Whether the members are stopped on purpose for a hibernation, or are stopping for it or waking from
    /// it.</summary>
    public bool IsAsleep => cluster.Status?.Hibernation is { Step: not nameof(HibernationStep.TakingSnapshot) };

    /// <summary>Whether the cluster is a standby. This stays true while the standby is being promoted.</summary>
    public bool IsStandby => IsStandbyCluster(cluster);

    /// <summary>Whether this cluster is a standby that has taken over from another site but still refuses writes,
    /// because its second member does not vote yet. That is the case if the status lists the problem Sealed without a
    /// seal in status.seal, because that field records only the seal of a cluster that is handing over to its standby.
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

    /// <summary>Where the archive is stored; null if the spec asks for no archive, or names no destination for it.
    /// </summary>
    public SnapshotDestination? ArchiveDestination =>
        Spec.Archive is { } archive ? archive.Destination ?? Spec.Snapshots?.Destination : null;

    /// <summary>The owner ID in the cluster's archive. The ID links the archive's timelines across restores. A cluster
    /// that has been a standby of another site in between gets a new owner ID. The deletion of expired backups
    /// therefore spares the timelines of the old owner, and the notice that the old owner was replaced does not stop
    /// the cluster.</summary>
    public string ArchiveOwner => cluster.Status?.SetAside is { } id ? $"{Uid}-{id}" : Uid;

    /// <summary>The Secret with the private key that decrypts the cluster's own archive.</summary>
    public string ArchiveIdentitySecret => Spec.Archive?.IdentitySecret ?? IdentitySecret;

    /// <summary>The Secret with the private key that decrypts an encrypted backup during a restore.</summary>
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

    /// <summary>The storage quota if the spec sets none: three quarters of the volume, up to a cap. A cluster that has
    /// run with the lower cap of earlier releases keeps that cap, because a new quota would restart its members. The
    /// first release did not record the quota, so a formed cluster without a recorded quota keeps the lower cap
    /// too.</summary>
    public long DefaultQuotaBytes
    {
        get
        {
            bool hasRecordedFormerCap = cluster.Status is { DefaultQuota: FormerQuotaMax };
            bool isFromFirstRelease = cluster.Status is { DefaultQuota: null, ClusterId.Length: > 0 };
            long cap = hasRecordedFormerCap || isFromFirstRelease ? FormerQuotaMax : QuotaMax;
            return Math.Min(cap, VolumeBytes / 4 * 3);
        }
    }

    /// <summary>Returns a layout that builds pods from the given pod settings, which the status stores as JSON, instead
    /// of the spec's. Returns null if the settings are missing, cannot be read, or name no image.</summary>
    public ClusterLayout? WithTemplate(string? settings) =>
        MemberSettings.WithTemplate(Spec, settings) is { Image: { } image } spec
            ? new ClusterLayout(cluster, defaults) { Spec = spec, MemberImage = image }
            : null;

    public string TlsSecretOf(string user) => $"{Name}-user-{user}-tls";

    public string BridgeSecretOf(TlsPort port) => $"{Name}-{(port == TlsPort.Client ? "client" : "peer")}-bridge";

    public string HostOf(string member) => $"{member}.{PeerService}.{Namespace}.svc.{defaults.ClusterDomain}";

    /// <summary>Returns the layout in which the members get the image that the spec asks for, even if the upgrade to
    /// that image still waits for its snapshot.</summary>
    public ClusterLayout AfterUpgrade() => new(cluster, defaults) { Spec = Spec, MemberImage = Images.Requested };

    /// <summary>Returns the pull policy for a container with this image, which is normally the spec's. IfNotPresent
    /// becomes Never for an image of the default repository if the operator is set not to pull those. The project
    /// publishes nothing under that name, so a pull could fetch a stranger's image.</summary>
    public string PullPolicyOf(string image)
    {
        bool mustBeOnNode = !defaults.PullsDefaultImage &&
            image.StartsWith($"{OperatorDefaults.UnpublishedRepository}:", StringComparison.Ordinal);
        if (mustBeOnNode && Spec.ImagePullPolicy == ImagePullPolicy.IfNotPresent)
            return nameof(ImagePullPolicy.Never);
        return Spec.ImagePullPolicy.ToString();
    }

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

    /// <summary>Returns the additional names that the client port's certificate has, and the peer port's does not: the
    /// extra names in the spec, and the DNS names of the alias Services.</summary>
    public IReadOnlyList<string> ExtraNames() =>
        [.. Tls?.Client?.ExtraNames ?? [], .. (Spec.ClientService?.Aliases ?? []).SelectMany(NamesOf)];

    /// <summary>Whether a KvCluster is a standby. A cluster that has formed, and so has an ID, is never a standby.
    /// </summary>
    public static bool IsStandbyCluster(V1KvCluster each)
    {
        bool hasFormed = each.Status?.ClusterId is not null;
        if (hasFormed)
            return false;
        return each.Spec.Standby is not null || each.Status?.Standby is not null;
    }

    public static string VolumeNameOf(string member) => $"data-{member}";

    public static string LogVolumeNameOf(string member) => $"log-{member}";

    /// <summary>Returns the name of the member whose write-ahead log is on this claim; null if the claim's name is not
    /// that of a log claim.</summary>
    public static string? MemberOfLog(string claim) =>
        claim.StartsWith(LogVolumeNameOf(""), StringComparison.Ordinal) ? claim[LogVolumeNameOf("").Length..] : null;

    /// <summary>Whether a claim is named like the data volume of a member of this cluster:
    /// data-CLUSTER-NUMBER.</summary>
    public bool IsMemberClaim(string claim)
    {
        string prefix = VolumeNameOf($"{Name}-");
        if (!claim.StartsWith(prefix, StringComparison.Ordinal))
            return false;
        string serial = claim[prefix.Length..];
        return serial.Length > 0 && serial.All(char.IsAsciiDigit);
    }

    /// <summary>Whether the operator created this object for a KvCluster of this name. That may be the present
    /// KvCluster, or an earlier one with another UID.</summary>
    public bool IsNamedIn(k8s.IKubernetesObject<V1ObjectMeta> entity) =>
        entity.GetLabel(Names.Cluster) == Name && entity.GetLabel(Names.ManagedBy) == Names.FieldManager &&
        entity.GetAnnotation(Names.ClusterUid) is not null;

    /// <summary>The pod selector of Services and the disruption budget. It must never change.</summary>
    public Dictionary<string, string> Selector() => new()
    {
        [Names.AppName] = Names.AppNameValue,
        [Names.Cluster] = Name,
    };

    /// <summary>Returns the labels that mark an object as created by the operator for a cluster of this name.</summary>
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

    /// <summary>Returns the DNS names by which pods can reach a Service of this namespace, for use in
    /// certificates.</summary>
    private string[] NamesOf(string service) =>
    [
        service,
        $"{service}.{Namespace}",
        $"{service}.{Namespace}.svc",
        $"{service}.{Namespace}.svc.{defaults.ClusterDomain}",
    ];
}
