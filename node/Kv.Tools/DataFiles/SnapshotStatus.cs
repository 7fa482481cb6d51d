using System.Text;
using Kv.Ctl.Formats;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Primitives;

namespace Kv.Tools.DataFiles;

/// <summary>A summary of a snapshot file, or of a stopped node's page file.</summary>
/// <param name="Hash">The hash of all bucket names, keys and values, in order.</param>
/// <param name="Revision">The revision of the last change.</param>
/// <param name="KeyCount">The number of live keys.</param>
/// <param name="Bytes">The size, excluding a snapshot file's trailing checksum.</param>
/// <param name="Version">The storage version; empty before 3.6.</param>
public sealed record SnapshotStatus(uint Hash, long Revision, long KeyCount, long Bytes, string Version)
{
    public static SnapshotStatus Read(IDisk disk, string path)
    {
        UserFile.RequireDatabase(disk, "stat", path);

        using var file = PageFile.Open(disk, path, new PageFileOptions { ReadOnly = true });
        using var read = file.BeginRead();
        var history = new HistorySummary();
        if (file.Verify(stopsAtDamage: true, history) is { IsClean: false } report)
            throw Damaged([.. report.Faults.Select(fault => $"{fault}")]);

        string version = read.TryOpenBucket("meta"u8, out var meta)
            && meta.TryGet("storageVersion"u8, out ReadOnlySpan<byte> text) ? Encoding.UTF8.GetString(text) : "";
        return new SnapshotStatus(
            HashAll(read, history), history.LastRevision, history.LiveKeyCount, read.Bytes, version);
    }

    public ResultTable ToTable() => new(
        [
            new("hash", "Hash", "hash"), new("revision", "Revision", "revision"),
            new("total keys", "Keys", "totalKey"), new("total size", "Size", "totalSize"),
            new("version", "Version", "version"),
        ],
        [[
            new(Hash, $"{Hash:x}"), new(Revision), new(KeyCount), new(Bytes, HumanBytes.Format(Bytes)), new(Version),
        ]]);

    private static uint HashAll(ReadTransaction read, HistorySummary history)
    {
        uint hash = 0;
        var buckets = read.Root.OpenCursor();
        for (bool isThere = buckets.SeekFirst(); isThere; isThere = buckets.Next())
        {
            hash = Crc32C.Append(hash, buckets.Key);
            if (!buckets.IsBucket)
                continue;
            if (buckets.Key.SequenceEqual(history.Bucket))
            {
                hash = history.AppendTo(hash);
                continue;
            }

            var rows = buckets.OpenBucket().OpenCursor();
            for (bool isRow = rows.SeekFirst(); isRow; isRow = rows.Next())
                hash = Crc32C.Append(Crc32C.Append(hash, rows.Key), rows.Value);
        }

        return hash;
    }

    private static CommandFailedException Damaged(string[] faults) => new(
        $"snapshot file integrity check failed. {faults.Length} errors found.\n{string.Join('\n', faults.Take(10))}");
}
