using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Schedules;

/// <summary>The next steps for copying scheduled snapshots to spec.snapshots.copyTo. A copy is a KvSnapshot of its own,
/// so a broken second destination delays no snapshot, and the loss of one destination leaves the other complete.
/// </summary>
/// <param name="Condition">The condition CopyReady; null if there is no second destination or no snapshot to copy.
/// </param>
/// <param name="Missing">The copy of the newest snapshot if that copy has to be created or repeated now; otherwise
/// null.</param>
/// <param name="Misplaced">The pending copies that are deleted, because they or their originals name an earlier
/// destination.</param>
/// <param name="Expired">The copies that retention no longer keeps.</param>
/// <param name="Originals">The names of the snapshots from which unfinished copies still read.</param>
internal sealed record ScheduledCopies(
    V1Condition? Condition,
    V1KvSnapshot? Missing,
    IReadOnlyList<V1KvSnapshot> Misplaced,
    IReadOnlyList<V1KvSnapshot> Expired,
    IReadOnlySet<string?> Originals)
{
    public const string ConditionType = DestinationConditions.CopyReady;

    /// <summary>Whether the newest scheduled snapshot has a verified copy in spec.snapshots.copyTo, or needs no
    /// copy.</summary>
    public bool IsUpToDate { get; private init; } = true;

    /// <summary>Decides, without making any request, whether the newest verified scheduled snapshot must be copied to
    /// the second destination (spec.snapshots.copyTo), and which copies are to be deleted.</summary>
    /// <param name="source">The schedule's first destination, which holds the originals.</param>
    /// <param name="target">The second destination; null if the spec names none.</param>
    public static ScheduledCopies Plan(
        ClusterLayout layout,
        ClusterSnapshots found,
        DestinationState source,
        DestinationState? target,
        DateTimeOffset now)
    {
        (V1KvSnapshot[] snapshots, V1KvSnapshot[] copies) = (found.Scheduled, found.Copies);
        V1KvSnapshot[] unfinished = [.. copies.Where(each => !SnapshotReport.IsOver(each))];
        var plan = new ScheduledCopies(null, null, [], [], unfinished.Select(each => each.Spec.CopyOf).ToHashSet());
        V1KvSnapshot? newest = snapshots.Where(SnapshotReport.IsGood)
            .Where(each => each.Status.Restored != true && each.DeletionTimestamp() is null)
            .MaxBy(SnapshotReport.TimeOf);
        if (target is null || newest is null)
            return plan;

        V1KvSnapshot? copy = copies.Where(each => each.Spec.CopyOf == newest.Name()).MaxBy(RunNames.CopyNumberOf);

        // A copy is made from its original's KvSnapshot, so without that object it must wait for the next snapshot.
        bool canCopy = unfinished.Length == 0 && !found.Deleted.Contains(newest);
        bool isDue = canCopy && (copy is null || MustRepeat(copy, target, now));
        int nextNumber = copy is null ? 1 : RunNames.CopyNumberOf(copy) + 1;

        // A pending copy of an older snapshot from an earlier destination is deleted. Such a copy may never be able to
        // start, and it would block the later copies.
        bool IsOvertaken(V1KvSnapshot each) => each.Status?.StartedAt is null && each.Spec.CopyOf != newest.Name() &&
            snapshots.Any(original => original.Name() == each.Spec.CopyOf && !source.Matches(original));
        Assessment assessment = copy?.Status switch
        {
            { Phase: SnapshotReport.Done } when target.Reaches(copy) && copy.DeletionTimestamp() is null =>
                Assessment.True("Copied", $"The snapshot {newest.Name()} has a verified copy."),
            { Phase: SnapshotReport.Done } => Assessment.Unknown("SettingsChanged",
                $"The snapshot {newest.Name()} has no copy with the present destination and credentials yet."),
            { Phase: SnapshotReport.Failed or SnapshotReport.Pending } status => Assessment.False(
                "NotCopied", $"The KvSnapshot {copy.Name()} is in phase {status.Phase}: {status.Message}"),
            null when found.Deleted.Contains(newest) => Assessment.False(
                "NotCopied", $"The KvSnapshot {newest.Name()} was deleted before it was copied."),
            _ => Assessment.Unknown("Copying", $"The snapshot {newest.Name()} is being copied."),
        };
        return plan with
        {
            Condition = StatusWriter.Condition(layout.Cluster, ConditionType, assessment, now.UtcDateTime),
            IsUpToDate = assessment.IsTrue,
            Missing = isDue ? Build(layout, newest, target.Destination, nextNumber) : null,
            Misplaced = [.. unfinished.Where(each => each.DeletionTimestamp() is null &&
                (SnapshotReport.HasOutdatedDestination(each, target.Destination) || IsOvertaken(each)))],
            Expired = Retention.Expired(copies, layout.Spec.Snapshots!.Retention, now),
        };
    }

    /// <summary>Returns the location to which a copy is written. The copy has the file extension of its original. If
    /// the original is in a subfolder that is named after the cluster's ID, the copy goes to such a subfolder too.
    /// </summary>
    public static string LocationOf(V1KvSnapshot copy, V1KvSnapshot original)
    {
        var source = SnapshotStorage.Of(original);
        string subfolder = $"{original.Status.ClusterId}/";
        bool isSeparate =
            source.Location.EndsWith($"/{subfolder}{original.Name()}{source.Ending}", StringComparison.Ordinal);
        return SnapshotStorage.LocationIn(copy, $"{(isSeparate ? subfolder : "")}{copy.Name()}{source.Ending}");
    }

    /// <summary>Whether a snapshot must be copied to the second destination again, although this copy has finished. A
    /// successful copy is repeated if it cannot be read with the present settings. A failed copy is repeated when the
    /// settings have changed, or when its retry is due.</summary>
    private static bool MustRepeat(V1KvSnapshot copy, DestinationState target, DateTimeOffset now)
    {
        if (copy.Status.Phase == SnapshotReport.Done)
            return !target.HasWritten(copy) && !target.MayReach(copy);

        bool haveSettingsChanged = copy.Status.AccessHash is not null && !target.HasWritten(copy);
        return haveSettingsChanged || target.RetryTimeOf(copy, RunNames.CopyNumberOf(copy) - 1) <= now.UtcDateTime;
    }

    /// <summary>Builds the KvSnapshot that copies a scheduled snapshot to the second destination.</summary>
    /// <param name="of">The snapshot to copy.</param>
    /// <param name="to">The second destination.</param>
    /// <param name="nth">1 for the snapshot's first copy, and a higher number for each repetition.</param>
    private static V1KvSnapshot Build(ClusterLayout layout, V1KvSnapshot of, SnapshotDestination to, int nth) => new()
    {
        Metadata = new V1ObjectMeta
        {
            Name = RunNames.OfCopy(of, nth),
            NamespaceProperty = layout.Namespace,
            Labels = new Dictionary<string, string>
            {
                [SnapshotNames.CopyLabel] = layout.Name,
                [Names.ManagedBy] = Names.FieldManager,
            },
            Annotations = new Dictionary<string, string> { [Names.ClusterUid] = layout.Uid },
        },
        Spec = new KvSnapshotSpec
        {
            Cluster = layout.Name,
            CopyOf = of.Name(),
            Destination = KubernetesJson.Clone(to),
            Deadline = layout.Spec.Snapshots!.Deadline,
            DeletionPolicy = SnapshotDeletion.Delete,
        },
    };
}
