namespace Kv.Files.Log;

/// <summary>Repairs the last segment after a crash so that it can be appended to. The repair itself is crash-safe.
/// </summary>
internal static class LogRecovery
{
    public const string BackupSuffix = ".broken";

    private const int ChunkBytes = 1 << 20;

    /// <summary>Erases a torn last write. Returns the path of the backup copy, if one was made.</summary>
    /// <remarks>The file never gets shorter, because a short segment counts as damaged.</remarks>
    public static string? RepairTail(IDisk disk, string directory, IFile last, LogEnd end, long segmentBytes)
    {
        string? backup = null;
        if (end.TornBytes > 0)
        {
            backup = TryBackUp(disk, directory, last, end.Place.Offset + end.TornBytes);
            last.Write(end.Place.Offset, new byte[end.TornBytes]);
            last.Sync(); // before growing, because zeros after a record that the file ended in would look like damage
        }

        TryReserve(last, segmentBytes);
        WriteAgain(last, end.SyncedTo, end.Place.Offset);
        last.Sync();

        // The segment may have been renamed just before the crash.
        disk.SyncDirectory(directory);
        disk.SyncAncestor(Path.GetDirectoryName(directory)!);
        return backup;
    }

    // The backup is skipped if the disk is full, which may be why the write was torn. The torn data was never
    // acknowledged.
    private static string? TryBackUp(IDisk disk, string directory, IFile source, long length)
    {
        string path = source.Path + BackupSuffix;
        try
        {
            using IFile copy = disk.Open(path, FileAccessMode.Create);
            Copy(source, copy, 0, length);
            copy.Sync();
            disk.SyncDirectory(directory);
            return path;
        }
        catch (DiskFullException)
        {
            disk.DeleteFile(path);
            return null;
        }
    }

    private static void TryReserve(IFile file, long segmentBytes)
    {
        try
        {
            if (file.Length < segmentBytes)
                file.Preallocate(segmentBytes);
        }
        catch (DiskFullException)
        {
            file.SetLength(segmentBytes); // each write then takes its own room, until the disk is full
        }
    }

    /// <summary>Rewrites data that may not have been synced. After a failed fsync, the kernel keeps the data in its
    /// cache but marks it clean, so another fsync alone would not persist it.</summary>
    private static void WriteAgain(IFile file, long start, long end) => Copy(file, file, start, end);

    private static void Copy(IFile source, IFile target, long start, long end)
    {
        byte[] chunk = new byte[(int)Math.Min(ChunkBytes, end - start)];
        for (long at = start; at < end; at += chunk.Length)
        {
            int count = source.Read(at, chunk.AsSpan(0, (int)Math.Min(chunk.Length, end - at)));
            target.Write(at, chunk.AsSpan(0, count));
        }
    }
}
