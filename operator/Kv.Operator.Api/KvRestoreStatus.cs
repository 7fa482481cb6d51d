using System.ComponentModel;
using k8s.Models;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

public sealed class KvRestoreStatus : ApiModel
{
    [Description("The metadata.generation that this status is based on.")]
    public long? ObservedGeneration { get; set; }

    [Description("The metadata.uid that this status was written for. A plan for another UID is never carried out.")]
    public string? ObservedUid { get; set; }

    [Description("Phase of the restore. Done, Refused, Failed, Expired and Withdrawn are final.")]
    public RestorePhase? Phase { get; set; }

    [Description("Details of the phase, such as what the plan would discard or why the restore was refused.")]
    public string? Message { get; set; }

    [Description("Time when the operator first saw the KvRestore.")]
    public DateTime? StartedAt { get; set; }

    [Description("Time when the restore reached a final phase.")]
    public DateTime? EndedAt { get; set; }

    [Description("The state of the cluster for which the restore was prepared. If that changes, the restore expires.")]
    public KvRestoreBasis? Basis { get; set; }

    [Description("What the restore would do. Set once the data is prepared.")]
    public KvRestorePlan? Plan { get; set; }

    [Description("The value for the source's annotation kvoperator.io/unseal, once a switchover can never promote.")]
    public string? UnsealKey { get; set; }

    [ItemsMaximum(32)]
    [Description("The volumes that the restore has set aside. They are kept until you delete them.")]
    public IList<KvOldVolume>? OldVolumes { get; set; }

    [ItemsMaximum(8)]
    [XListMapKeys("type")]
    [Description("The phase as the conditions Complete, Reconciling and Stalled. Flux and Helm read the last two.")]
    public IList<V1Condition>? Conditions { get; set; }
}

public enum RestorePhase
{
    Pending,
    Preparing,
    AwaitingConfirmation,
    Switching,
    Done,
    Refused,
    Failed,
    Expired,
    Withdrawn,
}

public sealed class KvRestoreBasis : ApiModel
{
    [Description("ID of the cluster, in hexadecimal.")]
    public string? ClusterId { get; set; }

    [Description("Number that the recovery gets in the cluster's status.")]
    public int? Recovery { get; set; }

    [Description("Time when the cluster lost its quorum. Unset if it had one.")]
    public DateTime? QuorumLostSince { get; set; }

    [Description("The member whose volume has the data.")]
    public string? Member { get; set; }

    [Description("The revision with which the restored cluster begins, if the members' image can set it.")]
    public long? NewRevision { get; set; }

    [Description("The revision that the operator would have chosen. Set only if spec.newRevision is lower.")]
    public long? SafeRevision { get; set; }

    [Description(
        "The value of spec.from.bucketAsOf. The restore uses the files that the bucket had just before this time. " +
        "Unset if it uses the current files.")]
    public string? BucketAsOf { get; set; }
}

public sealed class KvRestorePlan : ApiModel
{
    [Description("The value for spec.confirm.")]
    public string? Id { get; set; }

    [Description("Time after which the plan can no longer be confirmed.")]
    public DateTime? ExpiresAt { get; set; }

    [Description("The plan in words: a list of the result, what is lost, what is kept, and what happens next.")]
    public string? Summary { get; set; }

    [Description("Revision of the restored data. All later writes are discarded. Unset if it is not known.")]
    public long? Revision { get; set; }

    [Description("The cluster's own revision when the plan was made. Unset if no member answered.")]
    public long? ClusterRevision { get; set; }

    [Description("The timeline of the archive that has the moment. Unset if the data comes from elsewhere.")]
    public int? Timeline { get; set; }

    [Description("In a switchover, the value for the source's annotation kvoperator.io/seal.")]
    public string? SealRequest { get; set; }
}

public sealed class KvOldVolume : ApiModel
{
    [Description("Name of the PersistentVolumeClaim.")]
    public string Name { get; set; } = "";

    [Description("Size of the volume, in bytes.")]
    public long? Size { get; set; }

    [Description("Number of the recovery that set it aside. It is 0 if the volume never served this cluster.")]
    public int? Recovery { get; set; }
}

/// <summary>A part of the status in which the operator of 10.6.0 follows the annotation <c>kvoperator.io/recover</c>.
/// That operator runs with this release's CRDs during an upgrade and after a rollback. If the API server dropped these
/// parts, it would forget which values of the annotation it has already carried out.</summary>
public sealed class KvRetiredStatus : ApiModel;
