using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Schedules;

/// <summary>The next steps for spec.snapshots.copyTo. A copy is a KvSnapshot of its own, so a broken second destination
/// delays no snapshot, and losing one destination leaves the other complete.</summary>
/// <param name="Condition">The CopyReady condition; null without a second destination or a snapshot.</param>
/// <param name="Missing">The copy of the newest snapshot, if it has yet to be created or repeated.</param>
/// <param name="Originals">The names of the snapshots that unfinished copies still read from.</param>
internal sealed record ScheduledCopies(
    V1Condition? Condition,
    V1KvSnapshot? Missing,
    IReadOnlyList<V1KvSnapshot> Misplaced,
    IReadOnlyList<V1KvSnapshot> Expired,
    IReadOnlySet<string?> Originals)
{
    public const string ConditionType = DestinationConditions.CopyReady;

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

        V1KvSnapshot? copy = copies.Where(each => each.Spec.CopyOf == newest.Name()).MaxBy(NumberOf);
        bool isDue = unfinished.Length == 0 && (copy is null || MustRepeat(copy, target, now));

        // A copy that cannot start from an earlier destination would block the later ones.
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
            _ => Assessment.Unknown("Copying", $"The snapshot {newest.Name()} is being copied."),
        };
        return plan with
        {
            Condition = StatusWriter.Condition(layout.Cluster, ConditionType, assessment, now.UtcDateTime),
            Missing = isDue ? Build(layout, newest, target.Destination, copy is null ? 1 : NumberOf(copy) + 1) : null,
            Misplaced = [.. unfinished.Where(each => each.DeletionTimestamp() is null &&
                (SnapshotReport.HasOutdatedDestination(each, target.Destination) || IsOvertaken(each)))],
            Expired = Retention.Expired(copies, layout.Spec.Snapshots!.Retention, now),
        };
    }

    /// <summary>A copy has the file extension of its original. If the original is in a subfolder named after the
    /// cluster ID, so is the copy.</summary>
    public static string LocationOf(V1KvSnapshot copy, V1KvSnapshot original)
    {
        var source = SnapshotStorage.Of(original);
        string subfolder = $"{original.Status.ClusterId}/";
        bool isSeparate =
            source.Location.EndsWith($"/{subfolder}{original.Name()}{source.Ending}", StringComparison.Ordinal);
        return SnapshotStorage.LocationIn(copy, $"{(isSeparate ? subfolder : "")}{copy.Name()}{source.Ending}");
    }

    private static bool MustRepeat(V1KvSnapshot copy, DestinationState target, DateTimeOffset now) =>
        copy.Status.Phase == SnapshotReport.Done
            ? !target.HasWritten(copy) && !target.MayReach(copy)
            : (copy.Status.AccessHash is not null && !target.HasWritten(copy)) ||
                target.RetryTimeOf(copy, NumberOf(copy) - 1) <= now.UtcDateTime;

    /// <summary>The copies of one snapshot are named with -copy, -copy2 and so on.</summary>
    private static int NumberOf(V1KvSnapshot copy) =>
        ushort.TryParse(copy.Name().Split("-copy")[^1], out ushort number) ? number : 1;

    private static V1KvSnapshot Build(ClusterLayout layout, V1KvSnapshot of, SnapshotDestination to, int nth) => new()
    {
        Metadata = new V1ObjectMeta
        {
            Name = nth == 1 ? $"{of.Name()}-copy" : $"{of.Name()}-copy{nth}",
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
