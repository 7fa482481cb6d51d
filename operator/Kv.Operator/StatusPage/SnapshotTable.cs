using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;

namespace Kv.Operator.StatusPage;

/// <summary>Renders a table of up to five of a cluster's snapshots: first the unfinished snapshots, and then the newest
/// finished snapshots.</summary>
/// <param name="id">The HTML ID of the cluster's section.</param>
/// <param name="snapshots">All snapshots that name the cluster, including those of a deleted one of that name.</param>
internal sealed class SnapshotTable(string id, V1KvCluster cluster, IReadOnlyList<V1KvSnapshot> snapshots)
{
    private const int RowsMax = 5;

    private static readonly string[] Columns =
        ["Snapshot", "Phase", "When", "Revision", "Size", "Verified", "Location or message"];

    /// <summary>Renders the status page's table of a cluster's snapshots, or nothing if there are none. It shows at
    /// most five: first the unfinished ones, and then the newest.</summary>
    public Markup Write()
    {
        if (snapshots.Count == 0)
            return Markup.Empty;
        V1KvSnapshot[] shown =
        [
            .. snapshots.OrderBy(SnapshotReport.IsOver).ThenByDescending(WhenOf)
                .ThenBy(snapshot => snapshot.Name(), StringComparer.Ordinal).Take(RowsMax),
        ];
        int omitted = snapshots.Count - shown.Length;
        string count = omitted == 0 ? "" : $": {shown.Length} of {snapshots.Count}";
        string caption = $"Snapshots of {cluster.Namespace()}/{cluster.Name()}{count}";
        return Tables.Of($"{id}-snapshots", caption, Columns, shown.Select(Row));
    }

    /// <summary>Renders the cells of one snapshot's row on the status page.</summary>
    private Markup[] Row(V1KvSnapshot snapshot)
    {
        KvSnapshotStatus status = snapshot.Status ?? new KvSnapshotStatus();
        string phase = status.Phase ?? SnapshotReport.Pending;

        // A snapshot is "unconfirmed" if its hash could not be compared with a member's hash. It is shown like a
        // failure. YesOrNo puts a tick or a cross before the text.
        Markup shownPhase = phase switch
        {
            _ when SnapshotReport.IsUnconfirmed(snapshot) =>
                DisplayFormat.YesOrNo(false, "", SnapshotReport.Unconfirmed),
            SnapshotReport.Done => DisplayFormat.YesOrNo(true, phase, ""),
            SnapshotReport.Failed => DisplayFormat.YesOrNo(false, "", phase),
            _ => Markup.Of($"<strong>{phase}</strong>"),
        };
        Markup locationOrMessage =
            phase == SnapshotReport.Done ? DisplayFormat.Code(status.Location) : DisplayFormat.Text(status.Message);
        string origin = WhenOf(snapshot) < cluster.CreationTimestamp() ? ", before this KvCluster was created" : "";
        return
        [
            DisplayFormat.Text(snapshot.Name()),
            shownPhase,
            Markup.Of($"{DisplayFormat.Time(WhenOf(snapshot))}{origin}"),
            status.Revision is { } revision ? Markup.Of($"{revision}") : DisplayFormat.Nothing,
            status.Size is { } size ? Markup.Of($"{DisplayFormat.Bytes(size)}") : DisplayFormat.Nothing,
            DisplayFormat.YesOrNo(status.Verified, "yes", "no"),
            locationOrMessage,
        ];
    }

    private static DateTime? WhenOf(V1KvSnapshot snapshot) =>
        snapshot.Status?.CompletedAt ?? snapshot.Status?.StartedAt ?? snapshot.CreationTimestamp();
}
