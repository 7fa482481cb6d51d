namespace Kv.Storage.Log;

/// <summary>Creates the directory of a new WAL atomically.</summary>
internal static class LogCreation
{
    private const string TouchTest = ".touch";

    public static void Create(
        IDisk disk, string directory, OpenSegments segments, ReadOnlySpan<byte> head, long segmentBytes)
    {
        RequireFree(disk, directory);
        string building = directory + ".tmp";
        if (disk.DirectoryExists(building))
            disk.DeleteDirectory(building);
        disk.CreateDirectory(building);

        var name = new SegmentName(Sequence: 0, FirstIndex: 0);
        using (IFile file = disk.Open(Path.Combine(building, name.ToString()), FileAccessMode.Create))
        {
            file.Preallocate(segmentBytes);
            file.Write(0, head);
            file.Sync();
        }

        disk.SyncDirectory(building);
        disk.Rename(building, directory);
        disk.SyncDirectory(Path.GetDirectoryName(directory)!);
        segments.Add(name, disk.Open(Path.Combine(directory, name.ToString()), FileAccessMode.ReadWrite));
    }

    // Replace the directory only if it holds nothing but temporary files. An administrator may have saved a damaged WAL
    // in it.
    private static void RequireFree(IDisk disk, string directory)
    {
        if (!disk.DirectoryExists(directory))
            return;
        foreach (string name in disk.List(directory))
        {
            if (name != TouchTest && !name.EndsWith(".tmp", StringComparison.Ordinal))
            {
                throw new IOException(
                    $"cannot create a WAL in {directory}: the directory contains the unexpected file {name}; move it "
                    + "elsewhere");
            }
        }

        disk.DeleteDirectory(directory);
    }
}
