using System.Globalization;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Primitives;
using Kv.Replication;

namespace Kv.Tools.DataFiles;

/// <summary>Changes the storage version of a stopped member. The formats of 3.5 to 3.7 differ only in one key, which
/// 3.5 lacks. A downgrade is refused while the older version would have to replay newer WAL entries.</summary>
internal sealed class StorageMigration(IDisk disk, MemberFiles files, Version target)
{
    private static readonly Version Oldest = new(3, 5, 0);

    private static ReadOnlySpan<byte> VersionKey => "storageVersion"u8;

    /// <summary>Returns the error message, or null if <paramref name="text"/> is a valid target.</summary>
    public static string? ParseTarget(string text, out Version version)
    {
        version = Oldest;
        string[] parts = text.Split('.');
        if (parts.Length != 2)
            return $"wrong target version format, expected \"X.Y\", got \"{text}\"";
        if (Array.Find(parts, part => !ushort.TryParse(part, CultureInfo.InvariantCulture, out _)) is { } bad)
            return $"failed to parse target version: strconv.ParseInt: parsing \"{bad}\": invalid syntax";
        version = Version.Parse(text + ".0");
        return version < Oldest ? $"target version \"{text}\" not supported. Minimal \"3.5\"" : null;
    }

    /// <summary>Returns a line that reports the outcome.</summary>
    public string Run(bool isForced)
    {
        UserFile.RequireDatabase(disk, "stat", files.PageFile);
        using var pages = PageFile.Open(disk, files.PageFile, new PageFileOptions());
        using var write = pages.BeginWrite();
        WriteBucket meta = write.CreateBucketIfMissing("meta"u8);
        Version current = Detect(meta);
        string field = $"\t{{\"storage-version\": \"{target.ToString(2)}\"}}";
        if (current == target)
            return "storage version up-to-date" + field;

        string? obstacle = FindObstacle(current);
        if (obstacle is not null && !isForced)
            throw new CommandFailedException(obstacle);
        if (target == Oldest)
            meta.Delete(VersionKey);
        else
            meta.Put(VersionKey, Encoding.ASCII.GetBytes(target.ToString()));
        write.Commit();
        if (obstacle is null)
            return "updated storage version" + field;
        return target == Oldest ? "forcefully cleared storage version" : "forcefully set storage version" + field;
    }

    private static Version Detect(WriteBucket meta)
    {
        if (meta.TryGet(VersionKey, out var text) && Version.TryParse(Encoding.ASCII.GetString(text), out var stored))
            return stored;
        return meta.TryGet("term"u8, out _)
            ? Oldest
            : throw new CommandFailedException("cannot detect storage schema version: missing term information");
    }

    private string? FindObstacle(Version current)
    {
        Version newer = current > target ? current : target;
        if (newer > Version.Parse(ProductText.ServerVersion))
            return $"cannot create migration plan: version \"{newer}\" is not supported";
        if (target > current)
            return null;

        LogSnapshot start = LogReader.Summarize(disk, files.Log).Snapshots is [.., var last] ? last : default;
        Version? needed = LogReader.Read(disk, files.Log, start).Entries.Max(VersionNeededFor);
        return needed > target
            ? $"cannot downgrade storage, WAL contains newer entries, as the target version ({target}) is lower than "
                + $"the version ({needed}) detected from WAL logs"
            : null;
    }

    private static Version VersionNeededFor(LogEntry entry)
    {
        try
        {
            var request = entry.Type == 0 ? InternalRaftRequest.Parser.ParseFrom(entry.Data.Span) : null;
            string? text = request?.ClusterVersionSet?.Ver ?? request?.DowngradeVersionTest?.Ver;
            return Version.TryParse(text, out Version? version) ? version : Oldest;
        }
        catch (InvalidProtocolBufferException)
        {
            return Oldest; // A request of the v2 API, which only versions up to 3.5 write.
        }
    }
}
