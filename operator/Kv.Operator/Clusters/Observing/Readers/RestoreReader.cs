using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Sites.Sealing;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Converts KvRestores and the recover annotation to the planner's model.</summary>
internal static class RestoreReader
{
    public static bool IsOver(V1KvRestore restore) => restore.Status.Phase >= RestorePhase.Done;

    /// <summary>Whether a promotion has passed the point up to which it can be called off.</summary>
    public static bool IsCommitted(V1KvRestore restore) => restore.Status.ObservedUid == restore.Uid() &&
        restore is { Spec.From.Standby: not null, Status.Phase: RestorePhase.Switching };

    public static bool IsConfirmed(V1KvRestore restore) =>
        restore.Status is { Plan.Id: { } id } && restore.Spec.Confirm == id &&
        restore.Status.ObservedUid == restore.Uid();

    /// <summary>The recover annotation for which the operator created this KvRestore; null if a user created
    /// it.</summary>
    public static RecoveryRequest? RequestOf(V1KvRestore restore) =>
        RecoveryRequest.Read(restore.GetAnnotation(Names.Recover));

    /// <summary>Whether the restore is still requested. Deleting the KvRestore withdraws it, and so does removing or
    /// changing the recover annotation that created it. A change to a value that was already handled does not, because
    /// such a value comes from an old manifest.</summary>
    public static bool IsAsked(V1KvRestore restore, ClusterLayout layout) =>
        restore.DeletionTimestamp() is null && restore.Spec.CallOff != true &&
        (RequestOf(restore) is not { } own || (layout.RecoveryRequest is { } request && (request.Text == own.Text ||
            (layout.Cluster.Status.RecoverRequest?.RestoreUid == restore.Uid() && WasHandled(request, layout)))));

    public static bool WasHandled(RecoveryRequest request, ClusterLayout layout) =>
        layout.Cluster.Status is { } status && (status.RecoverRequest?.Handled?.Contains(request.Hash) == true ||
            status.Recovery?.Request == request.Text || status.LastRecovery?.Request == request.Text);

    public static RecoverySource SourceOf(V1KvRestore restore) => restore.Spec.From switch
    {
        { Survivor: not null } => RecoverySource.Survivor,
        { Snapshot: not null } => RecoverySource.Snapshot,
        { Archive: not null } => RecoverySource.Archive,
        { Standby: not null } => RecoverySource.Standby,
        _ => RecoverySource.OldVolumes,
    };

    /// <summary>Whether the restore may run only while the cluster has no quorum. This includes a snapshot named in the
    /// recover annotation, because that request is confirmed before the user has seen a plan.</summary>
    public static bool NeedsQuorumLoss(V1KvRestore restore) =>
        restore.Spec.From.Survivor is not null || RequestOf(restore)?.From.Snapshot is not null;

    /// <summary>The restores that the planner may begin. A confirmation counts only once observedGeneration shows that
    /// the restore controller has seen it and its final checks have passed.</summary>
    public static ObservedRestore[] Confirmed(IEnumerable<V1KvRestore> restores, ClusterLayout layout) =>
    [
        .. restores.Where(each => each.Status.Basis is not null && !IsOver(each) && IsConfirmed(each))
            .Where(each => each.Status.ObservedGeneration == each.Generation() && IsAsked(each, layout))
            .Where(each => each.Spec.From.Standby is null).Concat(restores.Where(IsCommitted)).Select(Read),
    ];

    /// <param name="restore">A KvRestore whose status.basis is set.</param>
    public static ObservedRestore Read(V1KvRestore restore)
    {
        KvRestoreBasis basis = restore.Status.Basis!;
        var recovery = new RecoveryRecord(RequestOf(restore)?.Text ?? $"kvr/{restore.Name()}", basis.Recovery ?? 0)
        {
            Source = SourceOf(restore),
            Member = basis.Member ?? "",
            Snapshot = restore.Spec.From.Snapshot?.Name ?? "",
            RestoreUid = restore.Uid(),
            Seal = SealRequest.IdOf(restore),
            NewRevision = basis.NewRevision ?? 0,
        };
        return new ObservedRestore(recovery, RecordConverter.ParseId(basis.ClusterId))
        {
            QuorumLostSince = RecordConverter.ToTime(basis.QuorumLostSince),
            NeedsQuorumLoss = NeedsQuorumLoss(restore),
            WantsBestSurvivor = restore.Spec.From.Survivor is { Member: null },
            MayGoBack = basis.SafeRevision is not null,
            ExpiresAt = IsCommitted(restore) ? null : RecordConverter.ToTime(restore.Status.Plan?.ExpiresAt),
        };
    }

    public static AnnotatedRequest? RequestOf(ClusterLayout layout)
    {
        if (layout.RecoveryRequest is not { } request)
            return null;
        KvRecoverRequestStatus? status = layout.Cluster.Status?.RecoverRequest;
        bool isJudged = status?.Value == request.Text;
        return new AnnotatedRequest(request.Text)
        {
            Problem = isJudged ? status!.Problem : null,
            IsHarmless = request.IsDryRun || (isJudged ? status!.Ignored == true : WasHandled(request, layout)),
        };
    }
}
