namespace Kv.Operator.Clusters.Model;

/// <summary>The observed PersistentVolumeClaim of a member.</summary>
public sealed record ObservedVolume(string Member, string Uid, string Version)
{
    public bool IsOurs { get; init; } = true;

    public bool IsTerminating { get; init; }

    /// <summary>Whether the claim has the annotation that gives its member's pods the operator's default memory request
    /// and limit. Clusters that have run without a limit lack it, because they may need more.</summary>
    public bool HasDefaultMemory { get; init; }

    /// <summary>Whether the bound volume no longer exists, or is reachable only from a deleted node.</summary>
    public bool IsLost { get; init; }

    /// <summary>The ID of the cluster whose data the volume holds, from the mark, an annotation that the operator puts
    /// on the claim; 0 if the claim has no mark yet.</summary>
    public ulong MarkedFor { get; init; }

    /// <summary>Whether the volume was kept after its member left, and now belongs to no member.</summary>
    public bool IsRetained { get; init; }

    public long RequestedBytes { get; init; }

    public long CapacityBytes { get; init; }

    /// <summary>Whether an expansion is waiting for the file system resize, which may need a remount.</summary>
    public bool AwaitsRestart { get; init; }

    /// <summary>The volume's problem as described by Kubernetes, if any.</summary>
    public string ProblemText { get; init; } = "";

    public DateTimeOffset? ResizePendingSince { get; init; }

    /// <summary>Whether an earlier KvCluster of the same name left this claim behind.</summary>
    public bool IsLeftOver { get; init; }

    public VolumeOrigin Origin { get; init; }

    /// <summary>Whether a backup tool restored this claim from the backup of a running cluster that had the same
    /// spec.bootstrap as the present KvCluster. The new cluster should then resume from the claim, instead of
    /// bootstrapping again.</summary>
    public bool IsRestoredWithSpec { get; init; }

    /// <summary>The ID of the cluster from which this volume was copied, for example by a backup tool. It is set from
    /// the moment that the operator chooses this volume for a new cluster's first member, until the volume is annotated
    /// with the new cluster's ID. At all other times it is 0.</summary>
    public ulong CopyOf { get; init; }

    /// <summary>Whether this volume was copied from another cluster, and has been chosen as the volume from which a new
    /// cluster's first member starts.</summary>
    public bool IsChosenCopy => IsOurs && !IsRetained && CopyOf != 0;

    /// <summary>If a new cluster starts from this volume, which was copied from another cluster, the highest revision
    /// that was found on any of the copied volumes; 0 if that revision is not known.</summary>
    public long CopiedRevision { get; init; }

    /// <summary>Returns the revision at which a new cluster begins if it starts from this copied volume.</summary>
    public long FloorAt(DateTimeOffset now) => RevisionFloor.Estimate(now, CopiedRevision);

    /// <summary>Whether this KvCluster has taken the claim over from an earlier KvCluster of the same name.</summary>
    public bool IsResumed { get; init; }

    /// <summary>Whether the volume's data is known to be out of date, because its member was removed from the cluster,
    /// or a recovery took the volume out of use.</summary>
    public bool IsStale { get; init; }

    /// <summary>The number of the recovery that fenced this volume; null if the volume is not fenced.</summary>
    public int? FencedBy { get; init; }

    /// <summary>The UID of the KvRestore that writes restored data onto this volume, and with which the volume is
    /// deleted. It is null for other volumes, and as soon as a member may have run on this volume.</summary>
    public string? PreparedFor { get; init; }

    /// <summary>The note that the source of a promotion has yet to be marked as replaced; null if there is none.
    /// </summary>
    public string? Replaces { get; init; }

    /// <summary>The value of the annotation that identifies this claim as the volume of a standby. The value may say
    /// how far that replay has come. It is null for any other volume.</summary>
    public string? StandbyNote { get; init; }

    public bool IsStandby => StandbyNote is not null;

    /// <summary>The names of the voting members at the time when this volume's cluster was deleted; empty if they were
    /// not recorded.</summary>
    public IReadOnlyList<string> Voters { get; init; } = [];

    public string? StorageClass { get; init; }

    /// <summary>The storage class that the spec named when this claim was created; null if no class was
    /// recorded.</summary>
    public string? RequestedClass { get; init; }

    /// <summary>Whether the volume is known to hold data that the cluster with this ID must not use, because the data
    /// was copied from elsewhere, or because the claim is annotated with another cluster's ID.</summary>
    public bool HoldsOtherThan(ulong clusterId) =>
        Origin == VolumeOrigin.Copy || (MarkedFor != 0 && MarkedFor != clusterId);
}
