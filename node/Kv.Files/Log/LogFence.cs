namespace Kv.Files.Log;

/// <summary>Keeps etcd and earlier releases from using a WAL that reads well, but is known to lack entries. They ignore
/// or misread the mark that says so. To them, the fence is a damaged last segment. This release does not list it.
/// </summary>
public static class LogFence
{
    private const string Ending = "-ffffffffffffffff.wal";

    /// <summary>Does nothing if there is no WAL.</summary>
    public static void Raise(IDisk disk, string directory)
    {
        if (!LogReader.Exists(disk, directory))
            return;

        // A whole record with a wrong checksum. etcd would repair a segment that is empty or cut, and append to it.
        var records = new RecordBuffer();
        records.AddChecksum();
        string draft = Path.Combine(directory, "fence.tmp");
        using (IFile file = disk.Open(draft, FileAccessMode.Create))
        {
            file.Write(0, records.Written);
            file.Sync();
        }

        ulong sequence = SegmentName.In(disk, directory)[^1].Sequence + 2;
        disk.Rename(draft, Path.Combine(directory, $"{sequence:x16}{Ending}"));
        disk.SyncDirectory(directory);
    }

    public static void Remove(IDisk disk, string directory)
    {
        if (!disk.DirectoryExists(directory))
            return;
        foreach (string name in disk.List(directory).Where(IsFence))
        {
            disk.DeleteFile(Path.Combine(directory, name));
            disk.SyncDirectory(directory);
        }
    }

    /// <summary>Also true for a fence that an earlier release has set aside.</summary>
    internal static bool IsFence(string name) => name.Contains(Ending, StringComparison.Ordinal);
}
