using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Finds the snapshots in a folder and its subfolders. The catalog is their labels, so there is no index that
/// could be lost or disagree with the files.</summary>
public sealed class SnapshotCatalog(IObjectStore store, string folder)
{
    private const int RequestsMax = 8;
    private const int ObjectsMax = 200_000;

    private static readonly string[] Endings = [".db", ".db.zst", ".db.age", ".db.zst.age"];

    public static bool IsSnapshot(string key) => Endings.Any(each => key.EndsWith(each, StringComparison.Ordinal));

    /// <summary>Lists snapshots in the order of their paths.</summary>
    /// <param name="after">Only later paths are listed.</param>
    public async Task<IReadOnlyList<CatalogEntry>> ListAsync(
        string after, int countMax, CancellationToken cancellationToken)
    {
        List<string> keys = [];
        Dictionary<string, List<string>> labels = [];
        await foreach (StoredObject found in store.ListAsync(folder, cancellationToken))
        {
            if (IsSnapshot(found.Key) && string.CompareOrdinal(found.Key, folder + after) > 0)
                keys.Add(found.Key);
            foreach (string subject in SnapshotStorage.SubjectsOf(found.Key).Where(IsSnapshot))
                labels[subject] = [.. labels.GetValueOrDefault(subject) ?? [], found.Key];
            if (keys.Count + labels.Count > ObjectsMax)
                throw new CommandFailedException($"{store.UrlOf(folder)} holds too many snapshots; name a subfolder");
        }

        keys.Sort(StringComparer.Ordinal);
        List<CatalogEntry> entries = [];
        foreach (string[] batch in keys.Chunk(RequestsMax).TakeWhile(_ => entries.Count < countMax))
        {
            CatalogEntry?[] read = await Task.WhenAll(
                batch.Select(key => ReadAsync(key, labels.GetValueOrDefault(key) ?? [], cancellationToken)));
            entries.AddRange(read.OfType<CatalogEntry>());
        }

        return [.. entries.Take(countMax)];
    }

    /// <summary>Finds the newest snapshot in a cluster's folder. It fails instead of guessing, because restoring an
    /// older or an empty snapshot would lose data in silence.</summary>
    /// <param name="clusterId">Considers only this cluster's snapshots; null for all.</param>
    public async Task<CatalogEntry> FindNewestAsync(string? clusterId, CancellationToken cancellationToken)
    {
        IReadOnlyList<CatalogEntry> listed = await ListAsync("", int.MaxValue, cancellationToken);
        CatalogEntry[] all =
            [.. listed.Where(each => clusterId is null || (each.ClusterId ?? SubfolderOf(each)) == clusterId)];
        Array.Sort(all, CatalogEntry.CompareByAge);
        FileChange? change = await FindLaterChangeAsync(all.LastOrDefault(), clusterId, cancellationToken);

        // A restored cluster goes on in the same folder with another ID, and its retention hides later snapshots.
        bool hasSuccessor = all is [.., var last] && listed.Any(each =>
            each.State == CatalogEntry.Verified && each.Time > last.Time && SubfolderOf(each) == SubfolderOf(last));
        if (change is not null && !(change.IsHidden && hasSuccessor))
        {
            throw new CommandFailedException(
                $"the newest snapshot, {store.UrlOf(change.Key)}, {change.Finding}; to restore an older one, give its "
                + "location");
        }

        if (all is not [.., var newest])
        {
            throw new CommandFailedException(
                $"{store.UrlOf(folder)} holds no snapshot{(clusterId is null ? "" : $" of the cluster {clusterId}")}");
        }

        string url = store.UrlOf(folder + newest.Path);
        if (newest.State != CatalogEntry.Verified)
        {
            throw new CommandFailedException(
                $"the newest snapshot, {url}, is {newest.State}; to restore it or an older one, give its location");
        }

        // A cluster that started empty beside older snapshots writes to a subfolder. Its newest snapshot may lack the
        // data that the user wants, so the user must choose. The same cluster's manual snapshots are outside that
        // subfolder too, but they leave nothing to choose.
        if (clusterId is null && SubfolderOf(newest) is { } separate
            && all.LastOrDefault(each => IsOfAnotherCluster(each, separate)) is { } other)
        {
            throw new CommandFailedException(
                $"the snapshots are of unrelated clusters: {Describe(newest)}, and {Describe(other)}; "
                + "choose one by its cluster ID or by its location");
        }

        return newest;
    }

    /// <summary>Finds a hidden or replaced snapshot that was stored after the one that seems to be the newest.
    /// Retention deletes only older ones.</summary>
    /// <param name="clusterId">If set, the subfolders of other clusters are ignored.</param>
    public async Task<FileChange?> FindLaterChangeAsync(
        CatalogEntry? newest, string? clusterId, CancellationToken cancellationToken)
    {
        if (store is not BucketView view)
            return null;
        StoredObject? file = newest is null ? null : await store.FindAsync(folder + newest.Path, cancellationToken);

        // A lookup has whole seconds only, so the time of the label may be the more exact one.
        DateTime since = (file?.Time > newest?.Time ? file?.Time : newest?.Time) ?? default;
        bool IsOfCluster(string path) =>
            clusterId is null || newest is null || SubfolderOf(path) == SubfolderOf(newest);
        return await view.FindChangeAsync(
            folder,
            each => IsSnapshot(each.Key) && each.Written >= since && IsOfCluster(each.Key[folder.Length..]),
            cancellationToken);
    }

    private static bool IsOfAnotherCluster(CatalogEntry entry, string clusterId) =>
        SubfolderOf(entry) != clusterId && entry.ClusterId != clusterId;

    private static string? SubfolderOf(CatalogEntry entry) => SubfolderOf(entry.Path);

    private static string? SubfolderOf(string path) =>
        path.LastIndexOf('/') is >= 0 and var slash ? path[..slash] : null;

    private string Describe(CatalogEntry entry) =>
        $"{store.UrlOf(folder + entry.Path)} of the cluster {entry.ClusterId ?? SubfolderOf(entry) ?? "with no ID"} "
        + $"({entry.Time:u}, {entry.Size} bytes)";

    private async Task<CatalogEntry?> ReadAsync(
        string key, IEnumerable<string> labels, CancellationToken cancellationToken)
    {
        WorkWatch.Note(WorkUnit.Request);
        if (await new SnapshotStorage(store, key).FindAsync(cancellationToken, labels) is not { } info)
            return null; // It was deleted in the meantime.
        string state = info switch
        {
            { Change: not null } => CatalogEntry.Replaced,
            { LabelDenial: not null } => CatalogEntry.Denied,
            { Label.IsUnconfirmed: true } => CatalogEntry.Unconfirmed,
            { Label: not null } => CatalogEntry.Verified,
            { OwnerUid: null } when !labels.Any() => CatalogEntry.Unlabeled,
            _ => CatalogEntry.Changed,
        };
        return new CatalogEntry(key[folder.Length..], state, info.Label?.Time ?? info.File.Time, info.File.Size)
        {
            Revision = info.Label?.Revision,
            Sha256 = info.Label?.Sha256,
            Owner = info.OwnerUid,
            ClusterId = info.Label?.ClusterId,
            LockedUntil = info.File.LockedUntil,
        };
    }
}
