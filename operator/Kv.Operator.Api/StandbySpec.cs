using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

public sealed class StandbySpec : ApiModel
{
    public const int DefaultLeaseWaitSeconds = 300;

    [Required]
    [Description(
        "The destination of the source's archive. To follow it, the credentials need only list and read. To stop " +
        "the source after a promotion, they must also write below replaced/.")]
    public SnapshotDestination Destination { get; set; } = new();

    [Pattern(Patterns.ClusterName)]
    [Length(1, 40)]
    [Description("Name of the source. Defaults to this cluster's name.")]
    public string? Cluster { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 63)]
    [Description("Namespace of the source. Defaults to this cluster's namespace.")]
    public string? Namespace { get; set; }

    [RangeMinimum(1)]
    [Description(
        "The timeline to begin with. Defaults to the newest. Naming a later one than the standby has replaces its " +
        "data, once the new data is on its volume.")]
    public int? Timeline { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description(
        "Name of the Secret whose key identity holds the private key of an encrypted archive. Defaults to " +
        "CLUSTER-backup-identity.")]
    public string? IdentitySecret { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Service account of the standby's pod. Defaults to that of the snapshot Jobs.")]
    public string? ServiceAccountName { get; set; }

    [Pattern("^[1-9a-f][0-9a-f]*$")]
    [Length(1, 16)]
    [Description(
        "ID of the cluster that gives way to the standby. Its volumes are kept. That is this cluster itself, once it " +
        "is replaced or hibernated, or a deleted cluster of this name. It can also be the source whose data the " +
        "standby holds, so that the standby begins again on a new volume.")]
    public string? SetAside { get; set; }

    [RangeMinimum(0)]
    [RangeMaximum(86400)]
    [Description(
        "After a switchover, each lease lasts at least this long, so that its client can move. A renewal returns it " +
        "to its own TTL. Defaults to 300.")]
    public int? LeaseWaitSeconds { get; set; }
}

public sealed class StandbyOrigin : ApiModel
{
    [Required]
    [Description(
        "Switchover waits until the standby matches the source's seal, and loses nothing. Forced takes what the " +
        "standby has, and raises the revision. Drill is like Forced, but does not mark the source as replaced.")]
    public PromotionMode? Mode { get; set; }
}

public enum PromotionMode
{
    Switchover,
    Forced,
    Drill,
}

public sealed class KvStandbyStatus : ApiModel
{
    [Description("ID of the source, in hexadecimal.")]
    public string? SourceId { get; set; }

    [Description("Release of the source. Unset if its archive names none.")]
    public string? SourceRelease { get; set; }

    [Description("Whether the standby's data has authentication enabled.")]
    public bool? AuthEnabled { get; set; }

    [Description("Hash of the names and permissions of the source's KvUsers.")]
    public string? Users { get; set; }

    [Description("The timeline that the standby follows.")]
    public int? Timeline { get; set; }

    [Description("A revision that the standby has replayed. Like asOf, it advances every 30 to 60 seconds.")]
    public long? Revision { get; set; }

    [Description("The standby has all writes up to this time. An idle source moves it every six archive intervals.")]
    public DateTime? AsOf { get; set; }

    [Description("The last revision at which the standby had the source's hash.")]
    public long? VerifiedRevision { get; set; }

    [Description("That hash.")]
    public long? VerifiedHash { get; set; }

    [Description("Time of that comparison.")]
    public DateTime? VerifiedAt { get; set; }

    [Description("ID of the source's seal, while the standby matches it.")]
    public string? Seal { get; set; }

    [Description("UID of the KvRestore after which the source is marked as replaced.")]
    public string? RestoreUid { get; set; }
}

public sealed class KvSealStatus : ApiModel
{
    [Description("ID of the latest seal.")]
    public string? Id { get; set; }

    [Description("State of that seal.")]
    public SealStep? Step { get; set; }

    [Description("Why the seal was refused, or what delays its step.")]
    public string? Message { get; set; }

    [ItemsMaximum(32)]
    [Description("IDs of the last seals that were called off. None of them is set again.")]
    public IList<string>? CalledOff { get; set; }
}

public enum SealStep
{
    Sealing,
    Sealed,
    Lifting,
    Lifted,
    Refused,
}
