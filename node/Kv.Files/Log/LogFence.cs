namespace Kv.Files.Log;

/// <summary>Keeps etcd and earlier releases from using a WAL that reads well, but is known to lack entries. They ignore
/// or misread the mark that says so. To them, the fence is a damaged last segment. This release does not list it.
/// </summary>
public static class LogFence
{
    public const string Ending = "-ffffffffffffffff.wal";

    /// <summary>Does nothing if there is no WAL, or if it has a fence.</summary>
    public static void Raise(IDisk disk, string directory)
    {
        if (!LogReader.Exists(disk, directory) || disk.List(directory).Any(IsStanding))
            return;
        ulong last = SegmentName.In(disk, directory)[^1].Sequence;
        if (last == ulong.MaxValue)
            return; // the placeholder of an unfinished detach, which no program starts with

        // A whole record with a wrong checksum. etcd would repair a segment that is empty or cut, and append to it.
        var records = new RecordBuffer();
        records.AddChecksum();
        string draft = Path.Combine(directory, "fence.tmp");
        using (IFile file = disk.Open(draft, FileAccessMode.Create))
        {
            file.Write(0, records.Written);
            file.Sync();
        }

        disk.Rename(draft, Path.Combine(directory, $"{last + 2:x16}{Ending}"));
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

    private static bool IsStanding(string name) => name.EndsWith(Ending, StringComparison.Ordinal);
}
