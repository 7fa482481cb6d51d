using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Files;
using Kv.Primitives;
using Kv.Replication;

namespace Kv.Backup;

/// <summary>Restores a snapshot or an archive into a data directory, in a way that is safe to interrupt and
/// retry.</summary>
/// <remarks><c>snapshot restore --from</c> and <c>archive restore</c> use this class. A pod may run them at every
/// start, so an existing data directory that is not empty is never changed. In that case the source is not even opened,
/// and a restarted member keeps its data without needing the store or its credentials.
/// <para>Otherwise the restore deletes any sibling <c>.partial</c> directory of an earlier attempt, checks the free
/// space, and builds the database and the WAL in a new one. If a hash was requested, the download must match it. The
/// restore then writes <see cref="MarkerName"/>, syncs the directories, and renames <c>.partial</c> to the data
/// directory. That rename is the commit point: after a crash or a failure before it, the next run starts over, so a
/// member never starts on partly restored data. A separate WAL directory is refused, because one rename could not cover
/// both directories.</para></remarks>
public sealed class StagedRestore(
    IDisk disk, RestoreOptions options, SnapshotDecoding decoding, Func<string, long> freeBytesAt)
{
    /// <summary>A file in the data directory that records which snapshot it was restored from.</summary>
    public const string MarkerName = "restored-from.json";

    /// <summary>Disk space for the WAL, which preallocates the current segment and the next one.</summary>
    internal const long LogBytes = 2 * 64_000_000;

    private const int MarkerBytesMax = 16 << 10;

    private readonly string _data = UserFile.ToNamedDirectory(options.DataDirectory);

    internal string Partial => new MemberFiles(_data).Partial;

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
                return (source.Name, hash, null);
            }
        });

    /// <exception cref="CommandFailedException">A database of this size does not fit.</exception>
    public void RequireSpace(long bytes)
    {
        string parent = UserFile.DirectoryOf(_data);
        DiskSpaceCheck.Require(freeBytesAt(parent), bytes + LogBytes, parent);
    }

    /// <param name="fill">Runs the restore, and returns the name and the hash of its source, and a text for
    /// <see cref="FindResult"/>.</param>
    /// <returns>That name; null if the data directory already exists.</returns>
    public async Task<string?> BuildAsync(Func<SnapshotRestore, Task<(string Name, string Hash, string? Result)>> fill)
    {
        if (options.WalDirectory.Length > 0)
            throw new CommandFailedException("--wal-dir cannot be used with --from");
        if (disk.DirectoryExists(_data) && disk.List(_data).Count > 0)
            return null;

        string parent = UserFile.DirectoryOf(_data);
        disk.CreateDirectory(parent);
        if (disk.DirectoryExists(Partial))
            disk.DeleteDirectory(Partial);

        (string name, string hash, string? result) =
            await fill(new SnapshotRestore(disk, options with { DataDirectory = Partial }));
        WriteMarker(name, hash, result);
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

    /// <summary>What the restore that made the directory has reported; null if that is not known.</summary>
    public string? FindResult()
    {
        try
        {
            using IFile marker = disk.Open(Path.Combine(_data, MarkerName), FileAccessMode.Read);
            byte[] text = new byte[MarkerBytesMax];
            return (JsonNode.Parse(text.AsSpan(0, marker.Read(0, text))) as JsonObject)?["result"]?.ToString();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or JsonException)
        {
            return null; // A member's start must not depend on this file.
        }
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

    private void WriteMarker(string from, string hash, string? result)
    {
        var text = new JsonObject
        {
            ["from"] = from,
            ["sha256"] = hash,
            ["bumpRevision"] = options.BumpRevision.ToString(CultureInfo.InvariantCulture),
        };
        if (result is not null)
            text["result"] = result;
        using IFile marker = disk.Open(Path.Combine(Partial, MarkerName), FileAccessMode.Create);
        marker.Write(0, Encoding.UTF8.GetBytes(text.ToJsonString() + "\n"));
        marker.Sync();
    }
}
