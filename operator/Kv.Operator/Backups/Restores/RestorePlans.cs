using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Resources;

namespace Kv.Operator.Backups.Restores;

/// <summary>Builds the plan of a KvRestore, which a person must confirm. Each plan says which data the cluster will
/// have after the restore, and which writes will be lost.</summary>
internal static class RestorePlans
{
    public const string KeepsRevision =
        "The members' image cannot raise the revision, so it may go back. Restart all clients afterwards.";

    public const string MayKeepRevision =
        "If the members' image is too old to raise the revision, the revision may go back. Then restart all clients.";

    public const string OldVolumesStay =
        "The old volumes are kept, so the cluster needs storage for as many new ones.";

    private const string SecondWriter =
        "This cluster is a standby, or has been replaced. If the other site serves, the restore makes a second " +
        "writer. To rescue the writes that the other site lacks, run kubectl kv lost-writes there instead.";

    // A cluster does not know whether it has standbys, because they only read its archive.
    private const string StandbysStop =
        "A standby of this cluster stops following, and keeps its old data, until you run kubectl kv standby again.";

    /// <summary>Builds the plan, for a person to confirm, that restores the cluster from a snapshot. The plan names the
    /// snapshot's revision and the writes that will be lost.</summary>
    /// <param name="snapshot">The KvSnapshot that was restored; null if it no longer exists.</param>
    /// <param name="users">The cluster's KvUsers.</param>
    public static RestoreStep OfSnapshot(RestoreContext context, V1KvSnapshot? snapshot, IEnumerable<V1KvUser> users)
    {
        KvSnapshotStatus? status = snapshot?.Status;
        bool isOfAnother = snapshot is not null && !SnapshotLineage.IsOf(snapshot, context.Layout);
        string result = status?.Revision is { } revision
            ? $"revision {revision} of the snapshot {snapshot!.Name()}, as of {status.StartedAt:u}"
            : $"the snapshot {context.From.Snapshot!.Name}";
        string? warning = isOfAnother ? "That snapshot was taken of another cluster." : null;
        string? moment = status?.Revision is null || isOfAnother ? null : $"--to {status.Revision}";
        string? shared = SharedStore.Describe(context, users, moment);
        PlanSummary summary = OfBackup(context, result, status?.Revision, status?.ClusterId, warning, shared);
        return Offer(context, summary, status?.Revision);
    }

    /// <summary>Builds the plan, for a person to confirm, that restores the cluster from its archive.</summary>
    /// <param name="point">The point in the archive that the restore's Job has reached.</param>
    /// <param name="users">The cluster's KvUsers.</param>
    /// <param name="earlierUrl">The archive of the cluster that this one replaced when it was promoted, if the moment
    /// is from there; null for the cluster's own archive.</param>
    public static RestoreStep OfArchive(
        RestoreContext context, ArchivePoint point, IEnumerable<V1KvUser> users, string? earlierUrl = null)
    {
        string archive = earlierUrl is null ? "" : $" in {earlierUrl}, the archive from before the promotion";
        string result = $"revision {point.Revision} of timeline {point.Timeline}{archive}, as of {point.Time:u}, " +
            $"with {point.Keys} keys and {point.Leases} leases";
        string? shared = SharedStore.Describe(context, users, $"--to {point.Revision} --timeline {point.Timeline}");
        return Offer(context, OfBackup(context, result, point.Revision, point.ClusterId, point.Warning, shared), point);
    }

    /// <summary>Builds the plan, for a person to confirm, that undoes an earlier recovery by returning to the volumes
    /// which that recovery fenced. The plan uses the volume with the most recent log.</summary>
    /// <param name="recovery">The number of that earlier recovery.</param>
    /// <param name="usable">The old volumes that could be read, each with the name of its member.</param>
    public static RestoreStep OfOldVolumes(
        RestoreContext context, int recovery, IReadOnlyList<(string Member, VolumeContents Contents)> usable)
    {
        (string member, VolumeContents best) = usable.MaxBy(each => (each.Contents.Term, each.Contents.Index));
        int voters = usable.Count(each => !each.Contents.IsLearner);
        string? incomplete = new Quorum(best.Voters, voters).Holds
            ? null
            : $"Only {voters} of {best.Voters} volumes are usable, so the last writes to that data may be missing.";
        var summary = new PlanSummary(
            $"The restore leads to the data that recovery {recovery} has set aside, on the volume of {member}.",
            $"All writes since that recovery will be lost. {StateOf(context)}",
            "The present volumes are kept.")
        {
            Warnings = [incomplete, best.RaisesRevision ? null : KeepsRevision],
        };
        return RestoreRevision.RefuseTooLow(context, best.Revision) ??
            Offer(context, summary, revision: null, RestoreAdmission.BasisOf(context, member, best.Revision));
    }

    public static string InstructionOf(KvRestorePlan plan) =>
        $"{PlanSummary.Flatten(plan.Summary)} To carry it out, set spec.confirm to {plan.Id} before " +
        $"{plan.ExpiresAt:u}.";

    /// <summary>Completes a KvRestore's plan from its summary, and returns the step that asks the user to confirm the
    /// plan. The step is a refusal instead if spec.newRevision is too low.</summary>
    /// <param name="revision">The revision of the restored data; null if the plan names none.</param>
    /// <param name="basis">The state of the cluster for which the plan is made; null to keep the one in the KvRestore's
    /// status.</param>
    public static RestoreStep Offer(
        RestoreContext context, PlanSummary summary, long? revision, KvRestoreBasis? basis = null)
    {
        if (RestoreRevision.RefuseTooLow(context, revision) is { } refusal)
            return refusal;
        var plan = new KvRestorePlan
        {
            Id = $"plan-{ShortHash.Of($"{context.Restore.Uid()} {context.View.Now.UtcTicks}")}",
            ExpiresAt = (context.View.Now + RestoreChecks.PlanLife).UtcDateTime,
            Summary = Complete(context, summary, basis ?? context.Restore.Status.Basis!).ToString(),
            Revision = revision,
            ClusterRevision = context.ClusterRevision,
        };
        return new RestoreStep(RestorePhase.AwaitingConfirmation, InstructionOf(plan)) { Plan = plan, Basis = basis };
    }

    /// <summary>Offers a plan whose data is a moment of the archive.</summary>
    public static RestoreStep Offer(RestoreContext context, PlanSummary summary, ArchivePoint point)
    {
        RestoreStep step = Offer(context, summary, point.Revision);
        step.Plan?.Timeline = point.Timeline;
        return step;
    }

    private static string StateOf(RestoreContext context) => context.ClusterRevision is { } revision
        ? $"The cluster itself is at revision {revision}."
        : "No member answers, so the cluster's own revision is not known.";

    /// <summary>Adds what every kind of plan must say: whether the restore would make a second writer, at which
    /// revision the cluster begins, and what the restore means for the cluster's standbys.</summary>
    private static PlanSummary Complete(RestoreContext context, PlanSummary summary, KvRestoreBasis basis)
    {
        bool isRestore = context.From.Standby is null;
        bool hasOtherSite = context.Layout.IsStandby || context.View.Desired.SourceNotice is not null ||
            context.View.Observed.Past?.Mark is not null;
        bool mayHaveStandbys = isRestore && !hasOtherSite && context.Layout.ArchiveDestination is not null;
        string? readAsOf = context.Restore.Status.Basis?.BucketAsOf is { } time
            ? $"The bucket was read as it was before {time}."
            : null;
        return summary with
        {
            Warnings = [isRestore && hasOtherSite ? SecondWriter : null, readAsOf, .. summary.Warnings],
            Next = [.. summary.Next, mayHaveStandbys ? StandbysStop : null, RestoreRevision.Describe(basis)],
        };
    }

    /// <summary>Builds the summary of a restore from a snapshot or from the archive. The lost revisions are counted
    /// only if the backup has the cluster's current ID, because each restore makes the revision jump.</summary>
    /// <param name="result">The words that name the restored data.</param>
    /// <param name="revision">The backup's revision; null if it is not known.</param>
    /// <param name="clusterId">The ID of the cluster from which the backup was taken.</param>
    /// <param name="shared">The warning of <see cref="SharedStore"/>.</param>
    private static PlanSummary OfBackup(
        RestoreContext context, string result, long? revision, string? clusterId, string? warning, string? shared)
    {
        if (context.View.Observed.Past is { IsAwaited: true })
        {
            return new PlanSummary(
                $"The restore leads to {result}.",
                "Only the earlier cluster's writes that this backup lacks. The present cluster has not served yet.",
                "All backups.")
            {
                Warnings = [warning],
            };
        }

        long? lost = context.ClusterRevision - revision;
        string count = clusterId == context.Layout.Cluster.Status.ClusterId && lost >= 0
            ? $" ({lost} revision{(lost == 1 ? "" : "s")} so far)"
            : "";
        string lastKept = revision is null ? "the snapshot" : $"revision {revision}";
        return new PlanSummary(
            $"The restore leads to {result}.",
            $"All writes after {lastKept} will be lost{count}. {StateOf(context)}",
            OldVolumesStay)
        {
            Warnings = [warning, shared, context.KnownRevision == 0 ? MayKeepRevision : null],
        };
    }
}

/// <summary>The output of <c>kv-node archive restore</c>: the point in a cluster's archived log that a Job has
/// restored.</summary>
/// <param name="Timeline">The number of the unbroken run of the log that holds the point.</param>
/// <param name="Keys">How many keys the restored data has.</param>
/// <param name="Leases">How many leases the restored data has.</param>
internal sealed record ArchivePoint(
    int Timeline, string? ClusterId, long Revision, DateTime Time, long Keys, int Leases, string? Warning = null)
{
    /// <summary>The last restored entry of the log.</summary>
    public ulong Index { get; init; }

    /// <summary>The term of that entry; 0 if the Job's image is of release 10.6.0 or earlier.</summary>
    public ulong Term { get; init; }
}
