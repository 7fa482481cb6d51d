using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Backups.Restores;

/// <summary>Chooses the revision at which a restored cluster begins (see <see cref="RevisionFloor"/>), and checks a
/// revision that the user has set in spec.newRevision.</summary>
internal static class RestoreRevision
{
    /// <summary>Returns the default revision at which the restored cluster begins, which should be above every revision
    /// that clients have seen. Only a cluster with a quorum knows its highest revision, because a surviving member or
    /// the archive can be far behind. Otherwise the result is an estimate.</summary>
    /// <param name="restored">The revision of the restored data, which may come from another cluster.</param>
    /// <param name="takenAt">When the data had that revision.</param>
    public static long SafeFor(RestoreContext context, long? restored, DateTime? takenAt)
    {
        (PlanContext view, ClusterRecord record) = (context.View, context.View.Observed.Record);
        long recorded = Math.Max(context.KnownRevision, HighestOfSource(context, restored) ?? 0);

        // A backup that is older than the KvCluster may come from a lost cluster that was created again, empty. The
        // clients of the lost cluster have seen revisions that the present cluster never had.
        bool isOfEarlierCluster = RecordConverter.ToTime(takenAt) <
            RecordConverter.ToTime(context.Layout.Cluster.Metadata.CreationTimestamp);
        if (view.Quorum.Holds && !isOfEarlierCluster)
            return RevisionFloor.Above(recorded, view.Now);

        // A lead is the amount by which a revision was ahead of the clock. The estimate uses the largest known lead, so
        // that it stays above the revisions that clients may have seen.
        long[] leads =
        [
            context.Layout.Cluster.Status.RevisionLead ?? 0,
            RevisionFloor.LeadOf(record.LastRecovery?.NewRevision, record.LastRecovery?.StartedAt),
            RevisionFloor.LeadOf(restored, RecordConverter.ToTime(takenAt)),
        ];
        return Math.Max(
            RevisionFloor.Estimate(view.Now, recorded, leads.Max()), RevisionFloor.Above(recorded, view.Now));
    }

    /// <summary>Refuses a spec.newRevision that is not above the revisions of the restored data. Restored keys keep
    /// their revisions, so the store cannot begin below them.</summary>
    /// <param name="restored">The revision of the restored data; null if it is not known yet.</param>
    /// <returns>The refusal; null if spec.newRevision is unset or is not known to be too low.</returns>
    public static RestoreStep? RefuseTooLow(RestoreContext context, long? restored)
    {
        long? highest = HighestOfSource(context, restored);
        return context.Restore.Spec.NewRevision <= highest
            ? RestoreStep.Refuse($"spec.newRevision must be above {highest}, which the restore's source has reached.")
            : null;
    }

    /// <summary>Returns the sentences that tell the reader of a plan at which revision the restored cluster begins, or
    /// an empty string if the restore keeps the revision.</summary>
    public static string Describe(KvRestoreBasis basis)
    {
        if (basis.NewRevision is null)
            return "";
        string beginning = $"The restored cluster begins at revision {basis.NewRevision}.";
        if (basis.SafeRevision is not { } safe)
            return beginning;
        return beginning +
            $" That is below the default of {safe}, so the revision may go back. Clients that have seen a higher " +
            "one would miss events until you restart them.";
    }

    /// <summary>Returns the highest revision that the backup or volume being restored is known to hold, or null if none
    /// is known. For an archive this covers all timelines and not only the restored one, so that the restored cluster
    /// shares no revision with any of them.</summary>
    /// <param name="restored">The revision of the restored data; null if it is not known yet.</param>
    private static long? HighestOfSource(RestoreContext context, long? restored) =>
        context.From.Archive is not null && context.Layout.Cluster.Status.Archive is { } archive
            ? new[] { restored, archive.UntilRevision, archive.EarlierTimelines?.Max(each => each.UntilRevision) }.Max()
            : restored;
}
