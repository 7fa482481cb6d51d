using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;

namespace Kv.Operator.Backups.Restores;

/// <summary>Decides whether a new KvRestore may begin to prepare its data, which means restoring a backup onto a new
/// volume. A refusal is final, so that a refused restore never starts later by itself. A cluster has one restore at a
/// time, and therefore at most one volume with prepared data.</summary>
internal static class RestoreAdmission
{
    public const string IsCopy =
        "This KvRestore was applied again or restored from a backup, so it does nothing. To restore, create a new " +
        "one, and set spec.confirm only when it has a plan.";

    private static readonly TimeSpan PendingMax = TimeSpan.FromMinutes(10);

    /// <summary>How long to wait for the deletion of an earlier restore's volume, which may count against the storage
    /// quota. The wait is limited, because a volume on a dead node may never be deleted.</summary>
    private static readonly TimeSpan CleanupMax = TimeSpan.FromMinutes(1);

    /// <summary>Checks whether a new KvRestore must be refused, must wait, or has waited too long.</summary>
    /// <param name="earlier">The cluster's unfinished KvRestores that are ahead of this KvRestore.</param>
    /// <returns>The step that reports one of those outcomes; null if the restore may be prepared.</returns>
    public static RestoreStep? Check(RestoreContext context, IEnumerable<V1KvRestore> earlier)
    {
        if (WhyRefused(context) is { } refusal)
            return RestoreStep.Refuse(refusal);
        TimeSpan age = (context.View.Now - RecordConverter.ToTime(context.Restore.Status.StartedAt)) ?? TimeSpan.Zero;
        string? awaited = Awaited(context, earlier, age);
        if (age.Duration() >= PendingMax)
        {
            return new RestoreStep(
                RestorePhase.Expired, $"The restore waited too long for {awaited ?? "the operator"}.");
        }

        return awaited is null ? null : new RestoreStep(RestorePhase.Pending, $"Waiting for {awaited}.");
    }

    /// <summary>Builds a KvRestore's status.basis, which records the state of the cluster that the restore is prepared
    /// for. The restore expires if the cluster departs from that state.</summary>
    /// <param name="member">The member that will start on the restored data; null if it is not chosen yet.</param>
    /// <param name="restored">The revision of the restored data; null if it is not known.</param>
    /// <param name="takenAt">When the data had that revision; null if that is not known.</param>
    public static KvRestoreBasis BasisOf(
        RestoreContext context, string? member, long? restored = null, DateTime? takenAt = null)
    {
        long? named = context.Restore.Spec.NewRevision;
        long safe = RestoreRevision.SafeFor(context, restored, takenAt);
        ClusterRecord record = context.View.Observed.Record;
        return new KvRestoreBasis
        {
            ClusterId = context.Layout.Cluster.Status.ClusterId,
            Recovery = context.View.NextRecoveryNumber,
            QuorumLostSince = context.View.HasLostQuorum ? record.QuorumLostSince?.UtcDateTime : null,
            Member = member,
            NewRevision = named ?? safe,
            SafeRevision = named < safe ? safe : null,
            BucketAsOf = context.From.BucketAsOf,
        };
    }

    /// <summary>Returns the message that says why a new KvRestore must never run, or null if there is no such reason.
    /// For example, the KvRestore may only be a copy that a backup tool has restored, or the cluster may be sealed for
    /// a switchover.</summary>
    private static string? WhyRefused(RestoreContext context)
    {
        (V1KvRestore restore, PlanContext view) = (context.Restore, context.View);
        bool isRestoredByVelero = restore.GetLabel(Names.VeleroRestore) is not null;
        if (isRestoredByVelero)
            return IsCopy;

        if (view.Desired.Seal is not null)
            return RestoreChecks.IsSealed;
        if (context.From.Standby is not null)
            return PromotionSteps.WhyRefused(context);

        // A new cluster that waits beside the backups of an earlier one has no data to lose.
        if (view.Observed.Past?.Mark is { Stops: true })
            return "A standby has replaced the earlier cluster. The cluster's status says what to do.";
        bool isWaiting = view.Observed.Past is { IsAwaited: true } && PastRules.HoldFirstMember(view) is not null;
        if (view is { HasFormed: false, Observed.Record.Recovery: null } && context.From.OldVolumes is null &&
            !isWaiting)
        {
            return "The cluster has not formed. To start it from a backup, set spec.bootstrap.fromSnapshot.";
        }

        if (view.Quorum.Holds && RestoreReader.NeedsQuorumLoss(restore))
            return "The cluster has quorum and needs no recovery.";

        // Others are the members that the operator does not manage, such as those of an etcd cluster that is being
        // adopted.
        return view.Others.Any() && view.Quorum.Holds
            ? "The cluster still has etcd members, which would go on serving the old data after the restore. Finish " +
              "the adoption first."
            : null;
    }

    /// <summary>Returns what a new KvRestore must wait for, as words that follow "Waiting for", or null if it need not
    /// wait.</summary>
    private static string? Awaited(RestoreContext context, IEnumerable<V1KvRestore> earlier, TimeSpan age)
    {
        (V1KvRestore restore, PlanContext view) = (context.Restore, context.View);
        if (view.Desired.IsPaused)
            return "spec.paused of the cluster to be false";
        if (view.Desired.Problem is not null)
            return "the cluster's spec to be valid";

        // An earlier KvRestore blocks this one, with two exceptions. A switchover whose standby is already promoted
        // only waits for the cluster to take writes, and must not block a restore that rescues that cluster. And a
        // KvRestore whose switch to the restored data may never finish can be replaced.
        bool IsInTheWay(V1KvRestore other) => other.Uid() != view.Observed.Record.LastRecovery?.RestoreUid &&
            (other.Status.Phase != RestorePhase.Switching || !RestoreChecks.IsReplaceable(view));
        if (earlier.FirstOrDefault(IsInTheWay) is { } first)
        {
            bool isUnconfirmed = first is { Status.Plan: not null, Spec.Confirm: null };
            return $"the KvRestore {first.Name()} to end or be deleted" + (isUnconfirmed
                ? $". Its plan is not confirmed. If it is not wanted, run kubectl delete kvr {first.Name()} " +
                    $"-n {first.Namespace()}"
                : "");
        }

        bool hasEarlierVolume = view.Observed.Volumes.Any(each => each is { IsOurs: true, PreparedFor: not null });
        if (age < CleanupMax && hasEarlierVolume)
            return "the volume of an earlier KvRestore to be deleted";
        return RestoreChecks.Awaited(view, RestoreReader.SourceOf(restore), RestoreReader.NeedsQuorumLoss(restore));
    }
}
