namespace Kv.Files.Log;

/// <summary>Reads a WAL written by etcd 3.4 to 3.7 or by this node, without modifying it. It tolerates a torn last
/// write, and throws <see cref="CorruptDataException"/> for other damage.</summary>
public static class LogReader
{
    /// <summary>Whether a WAL exists, which distinguishes a restart from a first start.</summary>
    public static bool Exists(IDisk disk, string directory) =>
        disk.DirectoryExists(directory) && SegmentName.In(disk, directory).Count > 0;

    /// <summary>Scans the whole WAL to find the snapshots from which it can be read.</summary>
    public static LogSummary Summarize(IDisk disk, string directory)
    {
        IReadOnlyList<SegmentName> names = SegmentSet.Newest(disk, directory);
        var collector = new LogCollector(from: null);
        Scan(disk, directory, names, collector);
        return collector.Summarize(names[0].FirstIndex);
    }

    /// <param name="options">Those of the writer. Without them, a segment that was cut passes for a torn one.</param>
    public static LogContents Read(IDisk disk, string directory, LogSnapshot from, LogOptions? options = null)
    {
        IReadOnlyList<SegmentName> names = SegmentSet.From(disk, directory, from.Index);
        var collector = new LogCollector(from);
        LogEnd end = Scan(disk, directory, names, collector, options?.SegmentBytes ?? 0);
        LogTornTail? torn = end.TornBytes > 0 ? new LogTornTail(end.Place, end.TornBytes, Backup: null) : null;
        return collector.Finish(names[0].FirstIndex, end.Place, torn);
    }

    private static LogEnd Scan(
        IDisk disk, string directory, IReadOnlyList<SegmentName> names, LogCollector collector, long segmentBytes = 0)
    {
        IReadOnlyList<IFile> files = SegmentSet.Open(disk, directory, names, FileAccessMode.Read);
        try
        {
            return LogScan.ToEnd(disk, files, collector, segmentBytes);
        }
        finally
        {
            SegmentSet.Close(files);
        }
    }
}
