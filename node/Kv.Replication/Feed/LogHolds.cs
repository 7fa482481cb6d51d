using System.Runtime.InteropServices;
using Kv.Files;
using Kv.Files.Log;

namespace Kv.Replication;

/// <summary>The holds with which archivers keep this member from purging its WAL. Thread-safe.
/// <code>
/// the file, per hold    | holder, 8 | index, 8 | bytes at most, 8 | end in Unix seconds, 8 |    little-endian
/// </code>
/// </summary>
/// <remarks>Every five seconds, an archiver calls <c>LogFeed.Hold</c> on every member with its ID, the first index that
/// it still needs, and a size limit. All members hold the log, so that any of them can feed it after a failure
/// (<see cref="LogFeedCursor"/>). The WAL purge keeps the segments from the lowest held index on. It deletes them
/// anyway if they exceed the size limit or the disk runs short, because an archiver's outage must not fill the disk.
/// The archive then gets a gap. A hold is never released, but expires a day after its last renewal.
/// <para>Holds are saved in a file, so that a rolling restart during an archiver's outage leaves no gap. A renewal that
/// only advances the index is saved at most hourly: after a crash, the older index merely keeps more log. If the file
/// is lost, the member holds nothing until the next renewal.</para></remarks>
public sealed class LogHolds(IDisk disk, MemberFiles files)
{
    public const long BytesMax = 1L << 40;

    private const int CountMax = 4;
    private const long LifetimeSeconds = 24 * 3600;
    private const long SaveSeconds = 3600;

    private readonly Lock _saving = new();
    private volatile Hold[] _holds = Load(disk, files.Holds);
    private Hold[] _saved = [];

    /// <summary>Adds or renews a hold. If there are too many, the one that was renewed least recently ends.</summary>
    public void Renew(ulong holder, ulong index, long bytesMax, DateTimeOffset now)
    {
        var hold = new Hold(holder, index, bytesMax, now.ToUnixTimeSeconds() + LifetimeSeconds);
        lock (_saving)
        {
            _holds = [.. _holds.Where(each => each.Holder != holder).TakeLast(CountMax - 1), hold];
            bool isSaved = _saved.Any(each => (each.Holder, each.BytesMax) == (holder, bytesMax)
                && each.Index <= index && hold.End - each.End < SaveSeconds);
            if (!isSaved)
                Save();
        }
    }

    /// <summary>The first entry that an archiver needs; null if there is no hold.</summary>
    public ulong? FirstIndex(DateTimeOffset now) => Current(now).Min(each => (ulong?)each.Index);

    /// <param name="roomBytes">See <see cref="HeldLog.RoomBytes"/>. Called only if there is a hold.</param>
    public HeldLog? Find(DateTimeOffset now, Func<long> roomBytes) => Current(now) is [_, ..] holds
        ? new HeldLog(holds.Min(each => each.Index), holds.Max(each => each.BytesMax), roomBytes())
        : null;

    private Hold[] Current(DateTimeOffset now) => Array.FindAll(_holds, each => each.End > now.ToUnixTimeSeconds());

    private static Hold[] Load(IDisk disk, string path)
    {
        if (!disk.FileExists(path))
            return [];
        using IFile file = disk.Open(path, FileAccessMode.Read);
        var holds = new Hold[CountMax];
        _ = file.Read(0, MemoryMarshal.AsBytes(holds.AsSpan()));
        return Array.FindAll(holds, each => each.BytesMax is > 0 and <= BytesMax);
    }

    private void Save()
    {
        try
        {
            string draft = files.Holds + ".tmp";
            using (IFile file = disk.Open(draft, FileAccessMode.Create))
            {
                file.Write(0, MemoryMarshal.AsBytes(_holds.AsSpan()));
                file.Sync();
            }

            disk.Rename(draft, files.Holds);
            disk.SyncDirectory(Path.GetDirectoryName(files.Holds)!);
            _saved = _holds;
        }
        catch (DiskFullException)
        {
            // The hold works until a restart, and the next renewal tries again.
        }
    }

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Hold(ulong Holder, ulong Index, long BytesMax, long End);
}
