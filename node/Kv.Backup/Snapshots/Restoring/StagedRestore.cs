using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Files;
using Kv.Primitives;
using Kv.Replication;

namespace Kv.Backup;

/// <summary>Restores a fetched snapshot in a way that is safe to interrupt and retry. It builds a sibling
/// <c>.partial</c> directory and renames it once it is complete and synced. An existing data directory is never
/// changed, so a restarted member keeps its data.</summary>
public sealed class StagedRestore(
    IDisk disk, RestoreOptions options, SnapshotDecoding decoding, Func<string, long> freeBytesAt)
{
    /// <summary>A file in the data directory that records which snapshot it was restored from.</summary>
    public const string MarkerName = "restored-from.json";

    /// <summary>Disk space for the WAL, which preallocates the current segment and the next one.</summary>
    private const long LogBytes = 2 * 64_000_000;

    private readonly string _data = Path.TrimEndingDirectorySeparator(Path.GetFullPath(options.DataDirectory));

    private string Partial => _data + ".partial";

    /// <param name="open">Called only if there is something to restore.</param>
    /// <param name="cancellationToken">Aborts the restore. The next run starts over.</param>
    /// <returns>The snapshot's name; null if the data directory already exists.</returns>
    /// <exception cref="CommandFailedException">The snapshot is invalid, or there is not enough disk space.
    /// </exception>
    public Task<string?> RunAsync(Func<Task<SnapshotSource>> open, CancellationToken cancellationToken) =>
        BuildAsync(async restore =>
        {
            SnapshotSource source = await open();
            await using (source.Content)
            {
                RequireSpace(source.Bytes);
                string sha256 = "";
                await using var hashed =
                    new HashedStream(source.Content, (found, _) => Task.FromResult(sha256 = found));
                await using Stream plain = await decoding.OpenAsync(hashed, source.Name, cancellationToken);
                string hash = await restore.RunAsync(plain, source.Name, cancellationToken);
                RequireExpectedHash(source, sha256);
                return (source.Name, hash);
            }
        });

    /// <exception cref="CommandFailedException">A database of this size does not fit.</exception>
    public void RequireSpace(long bytes)
    {
        string parent = Path.GetDirectoryName(_data)!;
        DiskSpaceCheck.Require(freeBytesAt(parent), bytes + LogBytes, parent);
    }

    /// <param name="fill">Runs the restore, and returns the name and the hash of its source.</param>
    /// <returns>That name; null if the data directory already exists.</returns>
    public async Task<string?> BuildAsync(Func<SnapshotRestore, Task<(string Name, string Hash)>> fill)
    {
        if (options.WalDirectory.Length > 0)
            throw new CommandFailedException("--wal-dir cannot be used with --from");
        if (disk.DirectoryExists(_data) && disk.List(_data).Count > 0)
            return null;

        string parent = Path.GetDirectoryName(_data)!;
        disk.CreateDirectory(parent);
        if (disk.DirectoryExists(Partial))
            disk.DeleteDirectory(Partial);

        (string name, string hash) = await fill(new SnapshotRestore(disk, options with { DataDirectory = Partial }));
        WriteMarker(name, hash);
        var files = new MemberFiles(Partial);
        foreach (string directory in new[]
            { files.Log, files.Snapshots, Path.GetDirectoryName(files.Snapshots)!, Partial })
        {
            disk.SyncDirectory(directory);
        }

        if (disk.DirectoryExists(_data))
            disk.DeleteDirectory(_data); // it is empty
        disk.Rename(Partial, _data);
        disk.SyncDirectory(parent);
        return name;
    }

    /// <summary>Checks that this is the requested snapshot. The embedded checksum cannot prove that, because the file
    /// may have been replaced by another valid snapshot.</summary>
    private static void RequireExpectedHash(SnapshotSource source, string sha256)
    {
        if (source.Sha256.Length > 0 && source.Sha256 != sha256)
        {
            throw new CommandFailedException(
                $"{source.Name} is not the requested snapshot: its sha256 is {sha256}, expected {source.Sha256}");
        }
    }

    private void WriteMarker(string from, string hash)
    {
        var text = new JsonObject
        {
            ["from"] = from,
            ["sha256"] = hash,
            ["bumpRevision"] = options.BumpRevision.ToString(CultureInfo.InvariantCulture),
        };
        using IFile marker = disk.Open(Path.Combine(Partial, MarkerName), FileAccessMode.Create);
        marker.Write(0, Encoding.UTF8.GetBytes(text.ToJsonString() + "\n"));
        marker.Sync();
    }
}
