using System.Globalization;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Locates the snapshot or the archive for a restore, and checks that the claim and the Secrets for reading it
/// exist.</summary>
public sealed class SnapshotFinder(IKubernetesClient client)
{
    /// <summary>Finds the backup from which the first member of a cluster that has not formed yet restores its data,
    /// and chooses the revision at which that cluster begins. The backup is a snapshot or an archive.</summary>
    /// <returns>Either the source, or the problem that makes it unusable. Both are null if the cluster restores
    /// nothing.</returns>
    public async Task<(RestoreSource? Source, string? Problem)> FindAsync(
        ClusterLayout layout, ClusterRecord record, DateTimeOffset now, CancellationToken cancellationToken)
    {
        // A recovery, which replaces an existing cluster's data, starts on a volume that already has the data.
        if (record.ClusterId != 0 || record.Recovery is not null)
            return (null, null);
        (RestoreSource? source, string? problem) = await FindForBootstrapAsync(layout, cancellationToken);
        if (source is null)
            return (null, problem);

        if (layout.Spec.Bootstrap?.FromSnapshot is { } desired)
        {
            source = source with { BucketAsOf = desired.BucketAsOf };
            if (desired.NewRevision is { } at)
                return (source with { NewRevision = at }, null);
        }

        // Unless the user has changed bumpRevision, the restored cluster starts at a revision that is derived from the
        // time, so that the revision is higher than any that the clients have seen. A bumpRevision that the user has
        // set is used exactly.
        return source.BumpRevision == SnapshotSource.DefaultBump
            ? (source with { NewRevision = RevisionFloor.At(now) + source.RevisionLead }, null)
            : (source, problem);
    }

    /// <summary>Returns where and how to read the cluster's own archive up to the given moment, or the problem that
    /// prevents such a restore.</summary>
    public async Task<(RestoreSource? Source, string? Problem)> FindInArchiveAsync(
        ClusterLayout layout, ArchiveOrigin moment, CancellationToken cancellationToken)
    {
        if (layout.ArchiveDestination is not { } destination)
            return (null, "The cluster cannot be restored from its archive, because spec.archive is not set.");
        var archive = new ArchiveMoment { Destination = destination };
        RestoreSource source = SourceOf(archive, layout, SnapshotSource.DefaultBump) with
        {
            Archive = ArchiveTarget.Of(moment),
            IdentitySecret = layout.ArchiveIdentitySecret,
        };
        return await CheckAsync(layout, source, cancellationToken);
    }

    /// <summary>Returns where and how a promoted cluster reads the archive that it followed as a standby, which has the
    /// moments before its promotion, or the problem that prevents such a restore. spec.standby must be set.</summary>
    public async Task<(RestoreSource? Source, string? Problem)> FindInFollowedArchiveAsync(
        ClusterLayout layout, ArchiveOrigin moment, CancellationToken cancellationToken)
    {
        StandbySpec followed = layout.Spec.Standby!;
        var archive = new ArchiveMoment
        {
            Destination = followed.Destination,
            Namespace = followed.Namespace,
            Cluster = followed.Cluster,
        };
        RestoreSource source = SourceOf(archive, layout, SnapshotSource.DefaultBump) with
        {
            Archive = ArchiveTarget.Of(moment),
            IdentitySecret = followed.IdentitySecret ?? layout.IdentitySecret,
        };
        return await CheckAsync(layout, source, cancellationToken);
    }

    /// <summary>Returns where and how to read the file of a KvSnapshot for a restore, or the problem that prevents such
    /// a restore, as a message for the status.</summary>
    /// <param name="name">The name of the KvSnapshot, in the cluster's namespace.</param>
    /// <param name="bump">The amount by which the restore raises the snapshot's revision.</param>
    public async Task<(RestoreSource? Source, string? Problem)> FindAsync(
        ClusterLayout layout, string name, long bump, CancellationToken cancellationToken)
    {
        V1KvSnapshot? snapshot = await client.GetAsync<V1KvSnapshot>(name, layout.Namespace, cancellationToken);
        if (snapshot is null)
            return (null, $"The KvSnapshot {name} does not exist in this namespace.");
        if (snapshot.Status is not { Phase: SnapshotReport.Done, Location.Length: > 0 })
        {
            string phase = snapshot.Status?.Phase is { Length: > 0 } known ? known : "not started";
            return (null, $"The KvSnapshot {name} cannot be restored because it is not Done (phase: {phase}).");
        }

        // The bucket's credentials may have been replaced since the snapshot was taken.
        snapshot = await BucketCredentials.RenewAsync(client, snapshot, layout.Spec, cancellationToken);
        return SourceOf(snapshot, bump) is { } source
            ? await CheckAsync(layout, source, cancellationToken)
            : (null, $"The KvSnapshot {name} has an invalid location, {snapshot.Status.Location}.");
    }

    /// <summary>Returns where and how to read the backup that spec.bootstrap.fromSnapshot names for a new cluster, or
    /// the problem that makes that backup unusable. Both are null if the spec names no backup.</summary>
    private async Task<(RestoreSource? Source, string? Problem)> FindForBootstrapAsync(
        ClusterLayout layout, CancellationToken cancellationToken)
    {
        if (layout.Spec.Bootstrap?.FromSnapshot is not { } desired)
            return (null, null);

        // The spec can name a KvSnapshot, the newest snapshot in a folder, a moment in an archive, or the location of a
        // file.
        if (desired.Name is { } name)
            return await FindAsync(layout, name, desired.BumpRevision, cancellationToken);
        if (desired.Newest is { } newest)
            return await CheckAsync(layout, SourceOf(newest, layout, desired.BumpRevision), cancellationToken);
        if (desired.Archive is { } moment)
            return await CheckAsync(layout, SourceOf(moment, layout, desired.BumpRevision), cancellationToken);
        return desired.Location is { } location
            ? await CheckAsync(layout, SourceOf(location, desired.BumpRevision), cancellationToken)
            : (null, "spec.bootstrap.fromSnapshot must set name, location or newest, or archive.");
    }

    /// <summary>Checks that the claim and the Secrets which are needed to read a backup exist, so that a missing one is
    /// reported before a pod tries to restore that backup.</summary>
    /// <returns>Either the backup's source, with the Secret for decrypting it if one is needed, or the
    /// problem.</returns>
    private async Task<(RestoreSource? Source, string? Problem)> CheckAsync(
        ClusterLayout layout, RestoreSource source, CancellationToken cancellationToken)
    {
        if (source.Access.Claim is { } claim &&
            await client.GetAsync<V1PersistentVolumeClaim>(claim, layout.Namespace, cancellationToken) is null)
        {
            return (null, $"The snapshot's PersistentVolumeClaim {claim} does not exist.");
        }

        if (source.Access.Secret is { } name)
        {
            if (await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken) is not { } secret)
                return (null, $"The Secret {name} with the snapshot's credentials does not exist.");
            if (source.Access.MissingKeys(secret) is [_, ..] missing)
                return (null, $"The Secret {name} is missing {string.Join(" and ", missing)}.");
        }

        return await AddIdentityAsync(layout, source, cancellationToken);
    }

    /// <summary>Adds to a backup's source the name of the Secret with the private key (the identity) that decrypts the
    /// backup. Returns a problem instead if the backup is known to be encrypted and that key is missing.</summary>
    private async Task<(RestoreSource? Source, string? Problem)> AddIdentityAsync(
        ClusterLayout layout, RestoreSource source, CancellationToken cancellationToken)
    {
        string? given = layout.Spec.Bootstrap?.FromSnapshot?.IdentitySecret;
        string name = source.IdentitySecret ?? layout.IdentitySecret;

        // A backup that is not known to be encrypted may still be, because a folder's files are not known yet. The
        // Secret is therefore passed on, unchecked, for a folder and whenever the user has named a Secret.
        if (!source.IsEncrypted)
            return (source.IsFolder || given is not null ? source with { IdentitySecret = name } : source, null);
        V1Secret? secret = await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken);
        return secret?.Data?.ContainsKey(RestoreSource.IdentityKey) == true
            ? (source with { IdentitySecret = name }, null)
            : (null, $"The snapshot is encrypted. Create the Secret {name} with the private key in its key " +
                $"{RestoreSource.IdentityKey}.");
    }

    internal static RestoreSource SourceOf(SnapshotLocation location, long bump)
    {
        var access = StoreAccess.Of(location);
        return new RestoreSource(VolumePreparation.UrlOf(access, StoreAccess.KeyOf(location)), access, bump);
    }

    /// <summary>Returns where and how to read the folder from which a restore picks the newest snapshot.</summary>
    /// <param name="bump">The amount by which the restore raises the snapshot's revision.</param>
    private static RestoreSource SourceOf(NewestSnapshot newest, ClusterLayout layout, long bump)
    {
        var access = StoreAccess.Of(newest.Destination);
        string url = VolumePreparation.UrlOf(access, SnapshotStorage.FolderKeyOf(newest, layout));
        return new RestoreSource(url, access, bump) { ClusterId = newest.ClusterId };
    }

    /// <summary>Returns where and how to read an archive, and up to which point a restore replays it. The archive is
    /// that of a cluster with this name and namespace, unless the moment names another cluster.</summary>
    /// <param name="bump">The amount by which the restore raises the revision of the restored data.</param>
    private static RestoreSource SourceOf(ArchiveMoment moment, ClusterLayout layout, long bump)
    {
        var access = StoreAccess.Of(moment.Destination);
        string folder = SnapshotStorage.ArchiveKeyOf(
            moment.Destination, moment.Namespace ?? layout.Namespace, moment.Cluster ?? layout.Name);
        return new RestoreSource(VolumePreparation.UrlOf(access, folder), access, bump)
        {
            Archive = new ArchiveTarget
            {
                Time = moment.Time,
                Revision = moment.Revision?.ToString(CultureInfo.InvariantCulture),
                DeletedKey = moment.BeforeDeletionOf,
                Timeline = moment.Timeline?.ToString(CultureInfo.InvariantCulture),
            },
            IsEncrypted = moment.Destination.Encryption is not null,
        };
    }

    /// <summary>Returns where and how to read a KvSnapshot's file, from its status.location, which is a URL for a
    /// bucket and a path for a volume. Returns null if that location is not in the bucket or volume that the
    /// KvSnapshot's spec names.</summary>
    /// <param name="bump">The amount by which the restore raises the snapshot's revision.</param>
    private static RestoreSource? SourceOf(V1KvSnapshot snapshot, long bump)
    {
        string location = snapshot.Status.Location!;
        var access = StoreAccess.Of(snapshot.Spec.Destination);
        string? url = access.Root switch
        {
            null when !location.Contains("://", StringComparison.Ordinal) =>
                VolumePreparation.UrlOf(access, location.TrimStart('/')),
            { } root when location.StartsWith(root, StringComparison.Ordinal) => location,
            _ => null,
        };
        return url is null ? null : new RestoreSource(url, access, bump)
        {
            Sha256 = HashOf(snapshot),
            RevisionLead =
                RevisionFloor.LeadOf(snapshot.Status.Revision, RecordConverter.ToTime(snapshot.Status.StartedAt)),
        };
    }

    private static string? HashOf(V1KvSnapshot snapshot) =>
        snapshot.Status.Sha256 is { Length: > 0 } hash ? hash : null;
}
