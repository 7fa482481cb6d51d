using System.Text.Json.Serialization;
using Kv.Files;
using Kv.Primitives;
using Kv.Replication;
using Kv.Store;

namespace Kv.Backup;

/// <summary>How far a standby has come. It is saved after the database, which may therefore be ahead of it.</summary>
/// <param name="File">The name of the database.</param>
/// <param name="Segment">The last segment that has been replayed.</param>
/// <param name="Sha256">That segment's checksum; empty if none has been read since the base.</param>
public sealed record StandbyRecord(
    int Version, TimelineRecord Timeline, string File, long Segment, string Sha256, StandbyStatus Status)
    : IArchiveRecord
{
    public SourceFacts? Source { get; init; }

    /// <summary>The last hash of the source that could be compared.</summary>
    public KeyValueHash? Compared { get; init; }

    public bool IsMismatch { get; init; }

    /// <summary>Once this is set, the database belongs to a promotion, and nothing is replayed onto it.</summary>
    public bool IsPromoted { get; init; }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(StandbyRecord))]
internal sealed partial class StandbyJson : JsonSerializerContext;

/// <summary>A standby's files. They are beside the data directory, so that no member can start on them.
/// <code>
/// DATA-DIR.standby/lock       held by the process that follows or promotes
///                  position   a StandbyRecord
///                  NAME.db    the database that the position names, and perhaps the download of its successor
/// </code></summary>
public sealed class StandbyDirectory(IDisk disk, string dataDirectory) : IDisposable
{
    private const string Position = "position";

    private readonly string _data = UserFile.ToNamedDirectory(dataDirectory);
    private IFile? _lock;

    public string Root => new MemberFiles(_data).Standby;

    public bool HasMember => disk.DirectoryExists(_data) && disk.List(_data).Count > 0;

    public string PathOf(string name) => Path.Combine(Root, name);

    /// <summary>Creates the directory, and waits up to half a minute for another process to leave it.</summary>
    public async Task LockAsync(TextWriter notices, CancellationToken cancellationToken)
    {
        disk.CreateDirectory(Root);
        disk.SyncAncestor(UserFile.DirectoryOf(Root));
        _lock = disk.Open(PathOf("lock"), FileAccessMode.Create);
        for (int attempt = 0; !_lock.TryLock(); attempt++)
        {
            if (attempt == 300)
                throw new CommandFailedException($"another process uses {Root}; stop 'archive follow' first");
            if (attempt == 0)
                await notices.WriteLineAsync($"waiting for another process to leave {Root}; stop 'archive follow'");
            await Task.Delay(TimeSpan.FromMilliseconds(100), cancellationToken);
        }
    }

    /// <returns>Null if the standby has no data yet.</returns>
    public StandbyRecord? Read()
    {
        if (!disk.FileExists(PathOf(Position)))
            return null;
        using IFile file = disk.Open(PathOf(Position), FileAccessMode.Read);
        byte[] bytes = new byte[64 << 10];
        return SealedFile.Parse<StandbyRecord>(new(bytes, 0, file.Read(0, bytes)), file.Path, StandbyJson.Default)
            .Header;
    }

    public void Save(StandbyRecord record)
    {
        using var content = new MemoryStream();
        SealedFile.Begin(content, record, StandbyJson.Default);
        SealedFile.End(content);
        using (IFile file = disk.Open(PathOf(Position + ".next"), FileAccessMode.Create))
        {
            file.Write(0, content.ToArray());
            file.Sync();
        }

        disk.Rename(PathOf(Position + ".next"), PathOf(Position));
        disk.SyncDirectory(Root);
    }

    /// <summary>Deletes all databases that the saved position does not name.</summary>
    public void Sweep()
    {
        disk.SyncDirectory(Root);
        foreach (string name in disk.List(Root).Except([Read()?.File ?? ""]))
        {
            if (name.EndsWith(".db", StringComparison.Ordinal))
                disk.DeleteFile(PathOf(name));
        }
    }

    /// <summary>Turns the database into the data directory of a new cluster, without copying it and without the
    /// archive. It can be repeated, also after a crash.</summary>
    /// <param name="seal">The seal that the standby must match; null for a forced promotion.</param>
    public async Task<StandbyStatus> PromoteAsync(RestoreOptions options, string? seal, Func<string, long> freeBytesAt)
    {
        StandbyRecord record = Read() ?? throw new CommandFailedException($"{Root} holds no standby with data");
        if (HasMember && !record.IsPromoted)
            throw new CommandFailedException($"data-dir \"{_data}\" not empty");
        if (seal is not null && record.Status.Seal != seal)
        {
            throw new CommandFailedException(
                $"the standby does not match the seal {seal}; let it follow until it reports that seal");
        }

        // The same flags must not give the ID of an earlier cluster, which the archive may mark as replaced.
        options = options with { Token = $"{options.Token}/{record.Timeline.ClusterId}" };
        var staged = new StagedRestore(disk, options, new SnapshotDecoding(null, () => null), freeBytesAt);
        if (!record.IsPromoted)
        {
            staged.RequireSpace(0);
            Save(record with { IsPromoted = true });
        }

        // The restore deletes what an interrupted attempt has left, which may be the only database.
        string left = new MemberFiles(staged.Partial).PageFile;
        if (disk.FileExists(left))
            Move(left, PathOf(record.File));
        await staged.BuildAsync(async restore =>
        {
            await restore.RunAsync(file =>
            {
                Move(PathOf(record.File), file);
                return Task.FromResult(new ReplayedFile(SkippedRevisions: 0, record.Source?.Size ?? default));
            });
            return ($"the standby of the cluster {record.Timeline.ClusterId}", "", null);
        });
        return record.Status with { State = StandbyState.Promoted };
    }

    public void Dispose() => _lock?.Dispose();

    private void Move(string from, string to)
    {
        for (string above = UserFile.DirectoryOf(to); above.Length > _data.Length;)
            disk.SyncDirectory(above = UserFile.DirectoryOf(above));
        disk.Rename(from, to);
        disk.SyncDirectory(UserFile.DirectoryOf(to));
        disk.SyncDirectory(UserFile.DirectoryOf(from));
    }
}
