using System.Text.Json;
using Kv.Storage;

namespace Kv.Snapshots;

/// <summary>Stores a snapshot as a file on a mounted volume.
/// <code>
/// name.db            the snapshot; created by a rename, so it is always complete
/// name.db.label      the owner; written first, and ignored until name.db exists
/// .name.db.partial   being written; locked by its writer, and reused if the writer dies
/// .name.db.deleted   being deleted
/// </code></summary>
internal sealed class FileSnapshotStorage(string path) : ISnapshotStorage
{
    private static readonly RealDisk Disk = new();

    private readonly string _folder = Path.GetDirectoryName(path)!;
    private readonly string _label = path + ".label";
    private readonly string _partial = Beside(path, "partial");
    private readonly string _deleted = Beside(path, "deleted");

    public string Location { get; } = UrlOf(path);

    public static string UrlOf(string path) =>
        "file://" + string.Join('/', path.Split('/').Select(Uri.EscapeDataString));

    public Task<StoredSnapshotInfo?> FindAsync(CancellationToken cancellationToken) => Task.FromResult(Find());

    public Task<Stream> ReadAsync(CancellationToken cancellationToken) => Guarded<Stream>(() => Task.FromResult<Stream>(
        new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 0, useAsync: true)));

    /// <summary>Creates the draft in the destination directory, so that it only has to be renamed.</summary>
    public SnapshotDraft OpenDraft(string scratchFile)
    {
        Disk.CreateDirectory(_folder);
        return SnapshotDraft.Open(_partial);
    }

    public Task PutAsync(SnapshotDraft draft, SnapshotLabel label, CancellationToken cancellationToken) => Guarded(() =>
    {
        if (IsThere(label.OwnerUid))
            return Task.FromResult(false);
        if (draft.File.Length != label.Size)
            throw new IOException($"{Location}: the snapshot has {draft.File.Length} bytes, expected {label.Size}");
        draft.File.Flush(flushToDisk: true);
        WriteLabel(label);
        draft.MoveTo(path);
        Disk.SyncDirectory(_folder);
        return Task.FromResult(true);
    });

    public Task DeleteAsync(string ownerUid, CancellationToken cancellationToken) => Guarded(() =>
    {
        // Delete the label last, because a retry needs it to verify the snapshot's owner.
        if (Find()?.OwnerUid == ownerUid)
        {
            File.Move(path, _deleted, overwrite: true);
            Disk.SyncDirectory(_folder);
        }

        if (!Directory.Exists(_folder))
            return Task.FromResult(true);
        LargeFileDeleter.Delete(_deleted);
        if (ReadLabel()?.OwnerUid == ownerUid)
            File.Delete(_label);
        LargeFileDeleter.Delete(_partial);
        Disk.SyncDirectory(_folder);
        return Task.FromResult(true);
    });

    public void Dispose()
    {
    }

    private static string Beside(string path, string ending) =>
        Path.Combine(Path.GetDirectoryName(path)!, $".{Path.GetFileName(path)}.{ending}");

    private StoredSnapshotInfo? Find()
    {
        var file = new FileInfo(path);
        if (!file.Exists)
            return null;

        // If the sizes differ, the label belongs to an earlier file at this path.
        SnapshotLabel? label = ReadLabel();
        return StoredSnapshotInfo.Of(file.Length, label?.Size == file.Length ? label : null);
    }

    private bool IsThere(string ownerUid)
    {
        StoredSnapshotInfo? info = Find();
        ForeignSnapshotException.ThrowIfForeign(Location, info, ownerUid);
        return info is not null;
    }

    private void WriteLabel(SnapshotLabel label)
    {
        string fresh = Path.Combine(_folder, $".{Path.GetFileName(path)}.label.partial");
        using (var file = new FileStream(fresh, FileMode.Create, FileAccess.Write))
        {
            JsonSerializer.Serialize(file, label, LabelJson.Default.SnapshotLabel);
            file.Flush(flushToDisk: true);
        }

        File.Move(fresh, _label, overwrite: true);
        Disk.SyncDirectory(_folder);
    }

    private SnapshotLabel? ReadLabel()
    {
        try
        {
            return JsonSerializer.Deserialize(File.ReadAllBytes(_label), LabelJson.Default.SnapshotLabel);
        }
        catch (Exception fault) when (
            fault is FileNotFoundException or DirectoryNotFoundException or JsonException)
        {
            return null;
        }
    }

    private static async Task<T> Guarded<T>(Func<Task<T>> work)
    {
        try
        {
            return await work();
        }
        catch (UnauthorizedAccessException fault)
        {
            throw new IOException(fault.Message, fault);
        }
    }
}
