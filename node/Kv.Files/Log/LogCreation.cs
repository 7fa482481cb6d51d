namespace Kv.Files.Log;

/// <summary>Creates a new WAL atomically. A directory that exists is never replaced, because it may be a mount point or
/// a symbolic link, or its parent may be read-only.</summary>
public static class LogCreation
{
    /// <summary>The directory that mkfs creates at the root of an ext4 file system.</summary>
    public const string LostAndFound = "lost+found";

    private const string TouchTest = ".touch";
    private const string Temporary = ".tmp";

    /// <summary>Deletes the WAL of an interrupted first start, and keeps its directory.</summary>
    public static void Discard(IDisk disk, string directory)
    {
        // The copies of segments go first. If a crash left only a copy, the directory would look like one in which an
        // administrator has saved a damaged WAL, and no new WAL could be created there. The segments then go from the
        // last to the first, so that a crash leaves no gap between them.
        string[] names = [.. disk.List(directory)];
        IEnumerable<string> copies = names.Where(static name => !IsSegment(name) && IsSegment(OriginalOf(name)));
        foreach (string name in copies.Concat(Enumerable.Reverse(names).Where(IsSegment)))
        {
            disk.DeleteFile(Path.Combine(directory, name));
            disk.SyncDirectory(directory);
        }
    }

    internal static void Create(
        IDisk disk, string directory, OpenSegments segments, ReadOnlySpan<byte> head, long segmentBytes)
    {
        var name = new SegmentName(Sequence: 0, FirstIndex: 0);
        string path = Path.Combine(directory, name.ToString());
        if (disk.DirectoryExists(directory))
        {
            Clear(disk, directory);
            Write(disk, path + Temporary, head, segmentBytes);
            disk.Rename(path + Temporary, path);
            disk.SyncDirectory(directory);
        }
        else
        {
            string building = directory + Temporary;
            if (disk.DirectoryExists(building))
                disk.DeleteDirectory(building);
            disk.CreateDirectory(building);
            Write(disk, Path.Combine(building, name.ToString()), head, segmentBytes);
            disk.SyncDirectory(building);
            disk.Rename(building, directory);
        }

        disk.SyncAncestor(Path.GetDirectoryName(directory)!);
        segments.Add(name, disk.Open(path, FileAccessMode.ReadWrite));
    }

    private static bool IsSegment(string name) => SegmentName.TryParse(name, out _);

    // Returns the name that a file had before it was set aside or saved as a backup.
    private static string OriginalOf(string name) => name
        .Replace(SegmentName.AsideSuffix, "", StringComparison.Ordinal)
        .Replace(LogRecovery.BackupSuffix, "", StringComparison.Ordinal);

    private static void Write(IDisk disk, string path, ReadOnlySpan<byte> head, long segmentBytes)
    {
        using IFile file = disk.Open(path, FileAccessMode.Create);
        file.Preallocate(segmentBytes);
        file.Write(0, head);
        file.Sync();
    }

    // Use the directory only if it holds nothing but temporary files. An administrator may have saved a damaged WAL in
    // it.
    private static void Clear(IDisk disk, string directory)
    {
        string[] names = [.. disk.List(directory).Where(static name => name != LostAndFound)];
        foreach (string name in names)
        {
            if (name != TouchTest && !name.EndsWith(Temporary, StringComparison.Ordinal))
            {
                throw new IOException(
                    $"cannot create a WAL in {directory}: the directory contains the unexpected file {name}; move it "
                    + "elsewhere");
            }
        }

        foreach (string path in names.Select(name => Path.Combine(directory, name)).Where(disk.FileExists))
            disk.DeleteFile(path);
    }
}
