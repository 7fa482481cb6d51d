using Kv.Files;

namespace Kv.Replication;

/// <summary>The files that repairs have kept for a person to examine: <c>db.damaged</c>, and the copies of segments
/// with a torn write. They stay until the member needs their room.</summary>
/// <remarks><c>db.outvoted</c> is never deleted, because it may have writes that no other file has. Replaced segments
/// are purged with the log.</remarks>
/// <param name="freeBytesAt">Returns the free space of a directory's volume.</param>
public sealed class RepairLeftovers(IDisk disk, MemberFiles files, Func<string, long> freeBytesAt)
{
    // Two segments of the log. With less, one of the next writes may fail.
    private const long UrgentBytes = 128 << 20;

    // More than the log leaves free when it keeps segments for an archiver, so the leftovers go before those do.
    private const long SpareBytes = 640 << 20;

    public bool IsEmpty => !disk.FileExists(files.OutvotedPageFile) && ListDeletable().Count == 0;

    /// <summary>Whether <c>db.outvoted</c> takes room that a database of this size needs.</summary>
    public bool IsOutvotedInTheWay(long databaseBytes) =>
        disk.FileExists(files.OutvotedPageFile) && freeBytesAt(files.Snapshots) < databaseBytes + SpareBytes;

    /// <summary>Deletes one leftover if its volume could not take a snapshot from the leader. Until the database is
    /// open and the peers have confirmed it, the volume must be almost full.</summary>
    /// <param name="databaseBytes">The size of the open database, or null before it is opened.</param>
    /// <returns>The path of the deleted file, or null.</returns>
    public string? DeleteOneIfNeeded(long? databaseBytes)
    {
        // During a repair, a leftover may be all that the member has.
        if (!disk.FileExists(files.PageFile) || disk.FileExists(files.DamageMark))
            return null;
        foreach (string path in ListDeletable())
        {
            long free = freeBytesAt(path == files.DamagedPageFile ? files.Snapshots : files.Log);
            if (free < UrgentBytes && databaseBytes is null && path != files.DamagedPageFile)
            {
                // The name stays until the log is open, because it explains why etcd has left the segment short.
                disk.Open(path, FileAccessMode.Create).Dispose();
                continue;
            }

            if (free < UrgentBytes)
                disk.DeleteFile(path);
            else if (databaseBytes is { } bytes && free < bytes + SpareBytes && !new MemberMarks(disk, files).IsCopy)
                disk.DeleteLargeFile(path);
            else
                continue;
            return path;
        }

        return null;
    }

    private List<string> ListDeletable()
    {
        List<string> paths = disk.FileExists(files.DamagedPageFile) ? [files.DamagedPageFile] : [];
        foreach (string name in disk.DirectoryExists(files.Log) ? disk.List(files.Log) : [])
        {
            if (name.EndsWith(".wal.broken", StringComparison.Ordinal))
                paths.Add(Path.Combine(files.Log, name));
        }

        return paths;
    }
}
