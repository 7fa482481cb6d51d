using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Backups.Restores;

/// <summary>Chooses the <see cref="RevisionFloor"/> of a KvRestore, and judges one that a person has named.</summary>
internal static class RestoreRevision
{
    /// <summary>The default. Only a quorum knows the highest revision: a survivor or the archive can be far behind.
    /// </summary>
    /// <param name="restored">The revision of the restored data, which may come from another cluster.</param>
    /// <param name="takenAt">When the data had that revision.</param>
    public static long SafeFor(RestoreContext context, long? restored, DateTime? takenAt)
    {
        (PlanContext view, ClusterRecord record) = (context.View, context.View.Observed.Record);
        long recorded = Math.Max(context.KnownRevision, HighestOfSource(context, restored) ?? 0);

        // A lost cluster may have been created again, empty. Its clients have seen revisions that this one never had.
        bool isOfEarlierCluster = RecordConverter.ToTime(takenAt) <
            RecordConverter.ToTime(context.Layout.Cluster.Metadata.CreationTimestamp);
        if (view.Quorum.Holds && !isOfEarlierCluster)
            return RevisionFloor.Above(recorded, view.Now);
        long[] leads =
        [
            context.Layout.Cluster.Status.RevisionLead ?? 0,
            RevisionFloor.LeadOf(record.LastRecovery?.NewRevision, record.LastRecovery?.StartedAt),
            RevisionFloor.LeadOf(restored, RecordConverter.ToTime(takenAt)),
        ];
        return Math.Max(
            RevisionFloor.Estimate(view.Now, recorded, leads.Max()), RevisionFloor.Above(recorded, view.Now));
    }

    /// <summary>Keys keep their revisions, so a store cannot begin below them. Null if nothing is wrong.</summary>
    /// <param name="restored">The revision of the restored data; null if it is not known yet.</param>
    public static RestoreStep? RefuseTooLow(RestoreContext context, long? restored)
    {
        long? highest = HighestOfSource(context, restored);
        return context.Restore.Spec.NewRevision <= highest
            ? RestoreStep.Refuse($"spec.newRevision must be above {highest}, which the restore's source has reached.")
            : null;
    }

    /// <summary>The sentences for the plan.</summary>
    public static string Describe(KvRestoreBasis basis) => basis.NewRevision is null ? "" :
        $" The restored cluster begins at revision {basis.NewRevision}." + (basis.SafeRevision is { } safe
            ? $" That is below the default of {safe}, so the revision may go back. Clients that have seen a higher " +
                "one would miss events until you restart them."
            : "");

    // A restore from the archive begins above the other timelines too, so that they share no revision.
    private static long? HighestOfSource(RestoreContext context, long? restored) =>
        context.From.Archive is not null && context.Layout.Cluster.Status.Archive is { } archive
            ? new[] { restored, archive.UntilRevision, archive.EarlierTimelines?.Max(each => each.UntilRevision) }.Max()
            : restored;
}
