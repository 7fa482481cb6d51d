using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Sites.Sealing;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Converts KvRestores to the planner's model.</summary>
internal static class RestoreReader
{
    public static bool IsOver(V1KvRestore restore) => restore.Status.Phase >= RestorePhase.Done;

    /// <summary>Whether a KvRestore promotes a standby cluster to serve clients, and has passed the point up to which a
    /// user can call that promotion off.</summary>
    public static bool IsCommitted(V1KvRestore restore) => restore.Status.ObservedUid == restore.Uid() &&
        restore is { Spec.From.Standby: not null, Status.Phase: RestorePhase.Switching };

    /// <summary>Whether a KvRestore for a lost quorum is still comparing the surviving members and the archive, and so
    /// has not chosen its source.</summary>
    public static bool IsComparing(V1KvRestore restore) =>
        restore is { Spec.From.Survivor: not null, Status.Phase: RestorePhase.Preparing };

    /// <summary>Whether the user has approved a restore by copying the ID of its plan into spec.confirm. A status that
    /// a backup tool has copied from another KvRestore does not count.</summary>
    public static bool IsConfirmed(V1KvRestore restore) =>
        restore.Status is { Plan.Id: { } id } && restore.Spec.Confirm == id &&
        restore.Status.ObservedUid == restore.Uid();

    /// <summary>Whether a restore is still requested. Deleting the KvRestore or setting spec.callOff withdraws the
    /// request. A KvRestore of the <see cref="RetiredAnnotation"/> may finish, but must not begin.</summary>
    public static bool IsAsked(V1KvRestore restore, ClusterLayout layout)
    {
        if (restore.DeletionTimestamp() is not null || restore.Spec.CallOff == true)
            return false;
        KvClusterStatus? status = layout.Cluster.Status;
        bool hasBegun =
            status?.Recovery?.RestoreUid == restore.Uid() || status?.LastRecovery?.RestoreUid == restore.Uid();
        return hasBegun || !RetiredAnnotation.IsOn(restore);
    }

    /// <summary>Returns where a KvRestore takes its data from: a surviving member, a snapshot, the archive, a standby's
    /// volume, or the old volumes that an earlier restore has kept. A KvRestore that asks for a survivor takes the
    /// archive instead if its plan names a timeline.</summary>
    public static RecoverySource SourceOf(V1KvRestore restore) => restore.Spec.From switch
    {
        { Survivor: not null } when restore.Status.Plan?.Timeline is not null => RecoverySource.Archive,
        { Survivor: not null } => RecoverySource.Survivor,
        { Snapshot: not null } => RecoverySource.Snapshot,
        { Archive: not null } => RecoverySource.Archive,
        { Standby: not null } => RecoverySource.Standby,
        _ => RecoverySource.OldVolumes,
    };

    /// <summary>Whether a restore may run only while the cluster has no quorum. That holds for a restore from a
    /// surviving member, and for a snapshot that the <see cref="RetiredAnnotation"/> has named.</summary>
    public static bool NeedsQuorumLoss(V1KvRestore restore) =>
        restore.Spec.From.Survivor is not null ||
        (restore.Spec.From.Snapshot is not null && RetiredAnnotation.IsOn(restore));

    /// <summary>Returns the restores that the planner may begin. The user's confirmation of a restore counts only once
    /// status.observedGeneration shows that the restore's controller has seen it and has passed its final checks. The
    /// promotion of a standby cluster counts only once it can no longer be called off.</summary>
    public static ObservedRestore[] Confirmed(IReadOnlyList<V1KvRestore> restores, ClusterLayout layout)
    {
        IEnumerable<V1KvRestore> confirmed = restores
            .Where(each => each.Status.Basis is not null && !IsOver(each) && IsConfirmed(each))
            .Where(each => each.Status.ObservedGeneration == each.Generation() && IsAsked(each, layout));
        IEnumerable<V1KvRestore> withoutPromotions = confirmed.Where(each => each.Spec.From.Standby is null);
        return [.. withoutPromotions.Concat(restores.Where(IsCommitted)).Select(Read)];
    }

    /// <summary>Converts a KvRestore to the planner's model. The KvRestore must already have status.basis, which
    /// describes the cluster at the time when the restore's plan was offered to the user.</summary>
    public static ObservedRestore Read(V1KvRestore restore)
    {
        KvRestoreBasis basis = restore.Status.Basis!;

        // This value becomes the cluster's status.recovery when the restore begins. Seal matters only if a standby
        // takes over from another site, and is the ID of the seal at that site.
        var recovery = new RecoveryRecord($"kvr/{restore.Name()}", basis.Recovery ?? 0)
        {
            Source = SourceOf(restore),
            Member = IsComparing(restore) ? "" : basis.Member ?? "",
            Snapshot = restore.Spec.From.Snapshot?.Name ?? "",
            RestoreUid = restore.Uid(),
            Seal = SealRequest.IdOf(restore),
            NewRevision = basis.NewRevision ?? 0,
        };

        // MayGoBack means that the restored cluster may begin at a lower revision than clients have seen. The plan of a
        // standby's promotion that is committed does not expire.
        return new ObservedRestore(recovery, RecordConverter.ParseId(basis.ClusterId))
        {
            QuorumLostSince = RecordConverter.ToTime(basis.QuorumLostSince),
            NeedsQuorumLoss = NeedsQuorumLoss(restore),
            WantsBestSurvivor = restore.Spec.From.Survivor is { Member: null },
            Revision = restore.Status.Plan?.Revision,
            MayGoBack = basis.SafeRevision is not null,
            ExpiresAt = IsCommitted(restore) ? null : RecordConverter.ToTime(restore.Status.Plan?.ExpiresAt),
        };
    }
}
