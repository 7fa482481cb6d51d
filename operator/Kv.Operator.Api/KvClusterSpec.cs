using System.ComponentModel;
using k8s.Models;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

[ValidationRule(
    "!(has(self.image) && has(self.version))",
    "spec.image and spec.version cannot both be set: the image already determines the version")]
[ValidationRule(
    "!has(oldSelf.tlsProtection) || !oldSelf.tlsProtection || has(self.tlsProtection)",
    "spec.tlsProtection cannot be removed while it is true: check that the manifest is complete, or set it to false")]
[ValidationRule(
    "!has(self.archive) || has(self.archive.destination) || has(self.snapshots)",
    "spec.archive needs a destination, unless spec.snapshots has one")]
[ValidationRule(
    "!has(self.prefixQuotas) || " +
    "self.prefixQuotas.all(a, self.prefixQuotas.exists_one(b, b.prefix.startsWith(a.prefix)))",
    "spec.prefixQuotas cannot be nested: no prefix may begin with another")]
[ValidationRule(
    "!(has(self.standby) && has(self.bootstrap))", "spec.standby and spec.bootstrap cannot both be set")]
public sealed class KvClusterSpec : ApiModel
{
    public const int ReplicasMax = 9;

    [Default]
    [RangeMinimum(1)]
    [RangeMaximum(ReplicasMax)]
    [Description("Number of voting members. Use an odd number: four members tolerate no more failures than three.")]
    public int Replicas { get; set; } = 3;

    [Pattern(@"^[0-9]+\.[0-9]+\.[0-9]+([-+][0-9A-Za-z.-]+)?$")]
    [Length(1, 64)]
    [Description(
        "Release of kv-node to run, such as 11.0.0, or the etcd version that it reports, such as 3.7.1. It is used " +
        "as the tag of the image repository configured in the operator. If unset, a new cluster gets the " +
        "operator's default version and an existing cluster keeps its version.")]
    public string? Version { get; set; }

    [Pattern(Patterns.NoSpace)]
    [Length(1, 512)]
    [Description("Full reference of the kv-node image. Cannot be combined with version.")]
    public string? Image { get; set; }

    [Default]
    [Description("Pull policy for the kv-node image.")]
    public ImagePullPolicy ImagePullPolicy { get; set; } = ImagePullPolicy.IfNotPresent;

    [ItemsMaximum(8)]
    [Description("Secrets used to pull the kv-node image.")]
    public IList<V1LocalObjectReference>? ImagePullSecrets { get; set; }

    [Default]
    [Description("Persistent storage. Each member gets its own PersistentVolumeClaim.")]
    public StorageSpec Storage { get; set; } = new();

    [Description(
        "Source of the cluster's initial data: a snapshot or a running etcd cluster. If unset, the cluster starts " +
        "empty. It can be removed once the cluster has formed and an adoption has finished. Adding it again then " +
        "has no effect.")]
    public BootstrapSpec? Bootstrap { get; set; }

    [Description(
        "Makes a new cluster a standby, which follows another cluster's archive and serves no clients. Only a " +
        "KvRestore promotes it. This field never stops a cluster that serves, unless a standby has replaced it.")]
    public StandbySpec? Standby { get; set; }

    [Description("Tuning options for kv-node. Changing an option restarts the members one at a time.")]
    public NodeOptions? Options { get; set; }

    [ItemsMaximum(32)]
    [XListMapKeys("name")]
    [Description(
        "Environment variables for a proxy, OpenSSL and OpenTelemetry. Jobs and the archiver get them too, except " +
        "those of OpenTelemetry. Changing them restarts the members one at a time.")]
    public IList<EnvVariable>? Env { get; set; }

    [Description(
        "Automatic compaction of key history. Set either keepMinutes or keepRevisions. With or without it, the " +
        "members compact the oldest history before it fills the storage quota or their memory.")]
    public CompactionSpec? Compaction { get; set; }

    [ItemsMaximum(256)]
    [XListMapKeys("prefix")]
    [Description("Limits on the size of key prefixes, such as one for each tenant. Changing them restarts no member.")]
    public IList<PrefixQuotaSpec>? PrefixQuotas { get; set; }

    [Description("Automatic defragmentation, which shrinks the members' database files. Enabled by default.")]
    public DefragmentationSpec? Defragmentation { get; set; }

    [Description(
        "TLS for client and peer connections. By default, a new cluster requires certificates from the operator's CA " +
        "on both ports. It can be turned on, turned off and changed while the cluster serves.")]
    public TlsSpec? Tls { get; set; }

    [Description(
        "If true, the API server refuses a change that turns off TLS on a port, allows plain text, stops requiring " +
        "client certificates, or removes this field. To make such a change, first set it to false.")]
    public bool? TlsProtection { get; set; }

    [Description(
        "Whether clients must log in, and the logins of the operator and of snapshot Jobs. If it is unset or empty, " +
        "the settings stay as they are.")]
    public AuthSpec? Auth { get; set; }

    [Description("CPU and memory requests and limits of each member.")]
    public V1ResourceRequirements? Resources { get; set; }

    [Description("Controls which nodes and zones the member pods run in.")]
    public SchedulingSpec? Scheduling { get; set; }

    [ItemsMaximum(16)]
    [Description("Zones in which the leader should run. Any member can still be elected. A change restarts no pod.")]
    public IList<string>? PreferredLeaderZones { get; set; }

    [Description("Extra labels and annotations for the member pods.")]
    public PodMetadataSpec? PodMetadata { get; set; }

    [Description("More containers, volumes and flags for the member pods, and their user.")]
    public PodSpec? Pod { get; set; }

    [ItemsMaximum(8)]
    [Description(
        "Times at which a rolling restart may begin. One that has begun is finished, and repairs never wait. If " +
        "unset, it begins at once.")]
    public IList<RolloutWindow>? RolloutWindows { get; set; }

    [Description("Settings of the Service that clients connect to. The Service has the same name as the cluster.")]
    public ClientServiceSpec? ClientService { get; set; }

    [Description(
        "Settings of the NetworkPolicy that restricts connections to the members. If it is unset or empty, the " +
        "policy stays as it is.")]
    public NetworkPolicySpec? NetworkPolicy { get; set; }

    [Description("Settings of the PodDisruptionBudget that limits how many members a node drain can evict at once.")]
    public DisruptionSpec? Disruption { get; set; }

    [Description("Takes snapshots on a schedule. Each run creates a KvSnapshot.")]
    public SnapshotScheduleSpec? Snapshots { get; set; }

    [Description(
        "Archives the log continuously, so that the cluster can be restored to any moment. Setting it restarts no " +
        "member.")]
    public ArchiveSpec? Archive { get; set; }

    [Description("Settings of the snapshot that the operator takes before it changes the members' version.")]
    public UpgradeSpec? Upgrade { get; set; }

    [ItemsMaximum(16)]
    [Description(
        "Destinations that a KvSnapshot of this cluster may use, in addition to the buckets and claims in " +
        "spec.snapshots and spec.upgrade. If the list names no claim, every claim is allowed except a member's.")]
    public IList<SnapshotDestination>? AllowedSnapshotDestinations { get; set; }

    [Description("Settings of the automatic replacement of members.")]
    public RepairSpec? Repair { get; set; }

    [Description("If true, the operator stops changing and repairing the cluster. Backups go on, but none expires.")]
    public bool? Paused { get; set; }

    [Description(
        "If true, the operator takes a snapshot and stops all members. Their volumes stay, and the cluster wakes " +
        "with the same IDs.")]
    public bool? Hibernated { get; set; }

    [Description(
        "If true, the API server refuses to delete this KvCluster or its namespace. The condition DeletionProtected " +
        "shows whether it does.")]
    public bool? DeletionProtection { get; set; }

    /// <summary>Returns a spec that has these three sections, and shares all other parts with this spec.</summary>
    public KvClusterSpec With(TlsSpec? tls, NetworkPolicySpec? networkPolicy, AuthSpec? auth)
    {
        var copy = (KvClusterSpec)MemberwiseClone();
        (copy.Tls, copy.NetworkPolicy, copy.Auth) = (tls, networkPolicy, auth);
        return copy;
    }
}

public enum ImagePullPolicy
{
    IfNotPresent,
    Always,
    Never,
}
