using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Resources;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Backups.Schedules;

/// <summary>Creates KvSnapshots for the files that already exist in the schedule's destination. A Job lists the files.
/// The result of a Job must be small, so each Job lists one page. Each KvSnapshot gets its status in an annotation
/// (<see cref="SnapshotRecord"/>), as if a backup tool had restored the object.</summary>
internal sealed class SnapshotImport(IKubernetesClient client, TimeProvider clock)
{
    public const string ConditionType = StoredImport.ConditionType;

    private const string PathPattern =
        @"\A(?:(?<id>[0-9a-f]{1,16})/)?(?<name>[-a-z0-9.]{1,253}?)" + SnapshotStorage.AnyEnding + @"\z";

    private readonly FolderJobs _jobs = new(client, clock);

    /// <summary>Advances the import of the snapshot files that already exist in the schedule's destination: starts the
    /// Job that lists the next page of files, or creates the KvSnapshots for a page that has been listed.</summary>
    /// <param name="status">The status to save. This method sets the progress of the import in it.</param>
    /// <param name="deleted">The snapshots whose files await retention without a KvSnapshot.</param>
    public async Task<FolderStep> AdvanceAsync(
        ClusterLayout layout,
        DestinationState target,
        KvScheduleStatus status,
        IReadOnlyList<V1KvSnapshot> deleted,
        CancellationToken cancellationToken)
    {
        SnapshotDestination destination = target.Destination;
        string place = FolderJobs.PlaceOf(destination);
        var stored = StoredImport.Read(layout.Cluster, destination);
        status.ImportedFrom = null;
        status.ImportedUpTo = null;
        if (layout.Spec.Snapshots!.ImportExisting != true || layout.Cluster.Status?.ClusterId is null)
            return new FolderStep(null);
        status.ImportedFrom = target.Place;
        if (stored.IsComplete)
            return new FolderStep(stored.Condition);

        FolderStep Report(string value, string reason, string text) => new(StatusWriter.Condition(
            layout.Cluster, ConditionType, new Assessment(value, reason, place + text), clock.GetUtcNow().UtcDateTime));

        // ImportedUpTo is the path of the last file of the previous page, after which the listing continues.
        string? after = stored.HasBegun ? layout.Cluster.Status.Snapshots?.ImportedUpTo : null;
        status.ImportedUpTo = after;

        // Each dollar sign in the path is doubled, because Kubernetes expands $(NAME) in a container's arguments, and
        // the path comes from the bucket and so cannot be trusted.
        string[] command =
            after is null ? ["list"] : ["list", $"--after={after.Replace("$", "$$", StringComparison.Ordinal)}"];
        string id = ShortHash.Of(target.AccessHash + after);
        FolderOutcome outcome = await _jobs.RunAsync(layout, destination, id, command, cancellationToken);
        if (outcome.Failure is { } failure)
        {
            FolderStep failed = Report("False", failure.Reason, $"could not be listed: {failure.Message}");
            return failed with { Recheck = outcome.Recheck };
        }
        FolderStep running = Report("False", Reasons.Importing, "is being listed.") with { Recheck = outcome.Recheck };
        if (JobResult.Parse<Page>(outcome.Output) is not { Entries: { } entries } page)
            return running;

        foreach (V1KvSnapshot snapshot in entries.Select(each => Build(layout, each, deleted)).OfType<V1KvSnapshot>())
            await CreateAsync(snapshot, cancellationToken);
        status.ImportedUpTo = page.More ? entries[^1].Path : null;
        FolderStep step = page.More
            ? running with { Recheck = TimeSpan.FromMilliseconds(50) }
            : Report("True", "Imported", "was listed, and KvSnapshots were created for its verified snapshots.");
        return step with { Finished = outcome.Job };
    }

    /// <summary>Builds the KvSnapshot for a snapshot file that a Job has found in the backup folder, so that the file
    /// can be restored and managed like any other snapshot. Returns null if the file is not a complete snapshot, or if
    /// no KvSnapshot can have written it.</summary>
    private static V1KvSnapshot? Build(ClusterLayout layout, Entry entry, IReadOnlyList<V1KvSnapshot> deleted)
    {
        Match path = Regex.Match(entry.Path, PathPattern);
        string name = path.Groups["name"].Value;
        if (entry.State is not ("verified" or "unconfirmed") || !Regex.IsMatch(name, Patterns.ObjectName))
            return null;
        SnapshotDestination destination = KubernetesJson.Clone(layout.Spec.Snapshots!.Destination);
        (destination.Compression, destination.Encryption) = (null, null);
        var snapshot = new V1KvSnapshot
        {
            Metadata = new() { Name = name, NamespaceProperty = layout.Namespace, Uid = layout.Uid },
            Spec = new KvSnapshotSpec { Cluster = layout.Name, Destination = destination },
        };
        snapshot.Status = new KvSnapshotStatus
        {
            Phase = SnapshotReport.Done,
            Restored = true,
            Verified = entry.State == "verified",
            Location = SnapshotStorage.LocationIn(snapshot, entry.Path),
            ClusterId = entry.ClusterId ?? (path.Groups["id"].Success ? path.Groups["id"].Value : null),
            Owner = entry.Owner,
            Revision = entry.Revision,
            Size = entry.Size,
            Sha256 = entry.Sha256,
            LockedUntil = entry.LockedUntil?.UtcDateTime,
            StartedAt = entry.Time.UtcDateTime,
            CompletedAt = entry.Time.UtcDateTime,
        };

        // The API server drops the status of a new object. So the status goes into an annotation, from which the
        // snapshot's controller rebuilds it. The UID above is only a placeholder for that annotation.
        snapshot.SetAnnotation(SnapshotNames.Record, SnapshotRecord.UpdateOf(snapshot)!);
        snapshot.SetLabel(Names.ManagedBy, Names.FieldManager);

        // The file is skipped if its annotation would not be accepted, because a KvSnapshot without a valid annotation
        // would take a new snapshot instead of adopting the file.
        if (SnapshotRecord.Read(snapshot) is null)
            return null;

        // A snapshot falls under this cluster's retention if it did so before its KvSnapshot was deleted, or if it is a
        // scheduled snapshot from this cluster's own history.
        V1KvSnapshot? earlier = deleted.FirstOrDefault(
            each => each.Status.Location == snapshot.Status.Location && SnapshotLineage.IsOf(each, layout));
        bool isScheduled = RunNames.IsOfSchedule(name, layout.Name) && IsInherited(layout, snapshot);
        if (entry.Owner is not null && (earlier is not null || isScheduled))
        {
            string? label = SnapshotNames.AutomaticLabels.FirstOrDefault(each => earlier?.GetLabel(each) is not null);
            snapshot.SetLabel(label ?? SnapshotNames.ScheduleLabel, layout.Name);
            snapshot.SetAnnotation(Names.ClusterUid, layout.Uid);
            snapshot.SetAnnotation(SnapshotNames.ImportedInto, layout.Cluster.Status.ClusterId!);
            snapshot.Spec.DeletionPolicy = SnapshotDeletion.Delete;
        }

        (snapshot.Metadata.Uid, snapshot.Status) = (null, null!);
        return snapshot;
    }

    /// <summary>Whether this cluster has taken a snapshot, or was restored from the snapshot's folder or cluster ID.
    /// Only such snapshots fall under the cluster's retention, because a cluster that has started empty or from other
    /// data must never delete the only backups of a lost cluster.</summary>
    private static bool IsInherited(ClusterLayout layout, V1KvSnapshot snapshot)
    {
        var site = SnapshotStorage.Of(snapshot);
        bool IsIn(StoreAccess access, string folder) => access.IsSameStore(site.Access) &&
            SnapshotStorage.LocationOf(access, folder) == FolderOf(site.Location);
        bool isOwn = snapshot.Status.ClusterId == layout.Cluster.Status.ClusterId;
        return isOwn || layout.RestoredFrom switch
        {
            { Newest.ClusterId: { } id } => snapshot.Status.ClusterId == id,
            { Newest: { } newest } =>
                IsIn(StoreAccess.Of(newest.Destination), SnapshotStorage.FolderKeyOf(newest, layout)),
            { Archive: { } moment } =>
                IsIn(StoreAccess.Of(moment.Destination), SnapshotStorage.FolderKeyOf(moment, layout)),
            { Location: { } location } => IsIn(StoreAccess.Of(location), FolderOf(StoreAccess.KeyOf(location))),
            _ => false,
        };
    }

    private static string FolderOf(string path) => path[..(path.LastIndexOf('/') + 1)];

    /// <summary>Creates the KvSnapshot for an imported file, unless a KvSnapshot of that name already exists.</summary>
    private async Task CreateAsync(V1KvSnapshot snapshot, CancellationToken cancellationToken)
    {
        try
        {
            await client.CreateAsync(snapshot, OwnWrites.Real, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsAlreadyExists)
        {
            // A KvSnapshot of this name already exists, and an import never changes an existing object.
        }
    }

    private sealed record Page(Entry[]? Entries, bool More);

    private sealed record Entry(
        string Path,
        string State,
        DateTimeOffset Time,
        long Size,
        long? Revision,
        string? Sha256,
        string? Owner,
        string? ClusterId,
        DateTimeOffset? LockedUntil);
}
