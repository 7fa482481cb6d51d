using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;

namespace Kv.Operator.Snapshots;

/// <summary>The next steps for spec.snapshots.copyTo. A copy is a KvSnapshot of its own, so a broken second destination
/// delays no snapshot, and losing one destination leaves the other complete.</summary>
/// <param name="Condition">The CopyReady condition; null without a second destination or a snapshot.</param>
/// <param name="Missing">The copy of the newest snapshot, if it has yet to be created.</param>
/// <param name="Originals">The names of the snapshots that unfinished copies still read from.</param>
internal sealed record ScheduledCopies(
    V1Condition? Condition,
    V1KvSnapshot? Missing,
    IReadOnlyList<V1KvSnapshot> Misplaced,
    IReadOnlyList<V1KvSnapshot> Expired,
    IReadOnlySet<string?> Originals)
{
    public const string ConditionType = "CopyReady";

    public static ScheduledCopies Plan(
        ClusterLayout layout, V1KvSnapshot[] snapshots, V1KvSnapshot[] copies, DateTimeOffset now)
    {
        SnapshotScheduleSpec spec = layout.Spec.Snapshots!;
        V1KvSnapshot[] unfinished = [.. copies.Where(each => !SnapshotReport.IsOver(each))];
        var plan = new ScheduledCopies(null, null, [], [], unfinished.Select(each => each.Spec.CopyOf).ToHashSet());
        V1KvSnapshot? newest = snapshots.Where(SnapshotReport.IsGood)
            .Where(each => each.Status.Restored != true && each.DeletionTimestamp() is null).MaxBy(Retention.TimeOf);
        if (spec.CopyTo is not { } destination || newest is null)
            return plan;

        V1KvSnapshot? copy = copies.FirstOrDefault(each => each.Spec.CopyOf == newest.Name());
        (string, string, string) finding = copy?.Status switch
        {
            { Phase: SnapshotReport.Done } => ("True", "Copied", $"The snapshot {newest.Name()} has a verified copy."),
            { Phase: SnapshotReport.Failed or SnapshotReport.Pending } status =>
                ("False", "NotCopied", $"The KvSnapshot {copy.Name()} is in phase {status.Phase}: {status.Message}"),
            _ => ("Unknown", "Copying", $"The snapshot {newest.Name()} is being copied."),
        };
        return plan with
        {
            Condition = StatusWriter.Condition(layout.Cluster, ConditionType, finding, now.UtcDateTime),
            Missing = copy is null && unfinished.Length == 0 ? Build(layout, newest, destination) : null,
            Misplaced = [.. unfinished.Where(each =>
                each.DeletionTimestamp() is null && SnapshotReport.HasOutdatedDestination(each, destination))],
            Expired = Retention.Expired(copies, spec.Retention, now),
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

    private static V1KvSnapshot Build(ClusterLayout layout, V1KvSnapshot original, SnapshotDestination to) => new()
    {
        Metadata = new V1ObjectMeta
        {
            Name = $"{original.Name()}-copy",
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
            CopyOf = original.Name(),
            Destination = KubernetesJson.Clone(to),
            Deadline = layout.Spec.Snapshots!.Deadline,
            DeletionPolicy = SnapshotDeletion.Delete,
        },
    };
}
