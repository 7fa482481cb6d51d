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

    /// <summary>The URL of the archive that is replayed; null if a release before 10.6.0 has saved this.</summary>
    public string? Archive { get; init; }

    /// <summary>The last hash of the source that could be compared.</summary>
    public KeyValueHash? Compared { get; init; }

    public bool IsMismatch { get; init; }

    /// <summary>Once this is set, the database belongs to a promotion, and nothing is replayed onto it.</summary>
    public bool IsPromoted { get; init; }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(StandbyRecord))]
internal sealed partial class StandbyJson : JsonSerializerContext;

/// <summary>A standby's files. If the data directory exists at the first start, it may be a disk of its own, and they
/// are in DATA-DIR/standby. Otherwise they are in DATA-DIR.standby, where a pod that returns to 10.4.0 finds them.
/// <code>
/// lock       held by the process that follows or promotes
/// position   a StandbyRecord
/// NAME.db    the database that the position names, and perhaps the download of its successor
/// </code></summary>
public sealed class StandbyDirectory(IDisk disk, string dataDirectory) : IDisposable
{
    private const string Position = "position";

    private IFile? _lock;

    public DataDirectory Data { get; } = new(disk, dataDirectory);

    public string Root { get; } = Locate(disk, new DataDirectory(disk, dataDirectory));

    private bool IsInside => Root == Data.InnerStandby;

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
            {
                await notices.WriteLineAsync(
                    $"waiting for another process to leave {Root}; stop 'archive follow'", CancellationToken.None);
            }

            await Task.Delay(TimeSpan.FromMilliseconds(100), cancellationToken);
        }
    }

    /// <summary>Takes the lock for a standby that is to follow, and refuses a directory in which it could not be
    /// promoted.</summary>
    public async Task LockToFollowAsync(TextWriter notices, CancellationToken cancellationToken)
    {
        // A failed promotion may have left its --wal-dir here.
        Data.RequireNoMember();
        if (Read() is null)
            Data.RequireEmpty(Root, Data.PromotionStage);
        await LockAsync(notices, cancellationToken);
        Data.RequireNoMember(); // a promotion may have held the lock
        if (IsInside)
        {
            Data.LockPlaceholder().Dispose();
            disk.SyncDirectory(Data.Root);
        }

        if (Read() is not { IsPromoted: true } record)
            return;
        if (FindDatabase(record) is { } database)
        {
            throw new CommandFailedException(
                "a promotion of this standby was interrupted. Repeat 'archive promote' to finish it, or delete "
                + $"{database} to follow from the start");
        }

        disk.DeleteFile(PathOf(Position));
    }

    /// <exception cref="CommandFailedException">There is nothing to promote.</exception>
    public StandbyRecord RequireRecord()
    {
        Data.RequireNoMember();
        return Read() ?? throw new CommandFailedException($"{Root} holds no standby with data");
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

    /// <summary>Deletes what is left after a promotion, and releases the lock.</summary>
    public void Delete()
    {
        disk.DeleteFile(PathOf(Position));
        Sweep();
        Dispose();
        if (IsInside)
            disk.DeleteDirectory(Root); // The parent of one beside the data directory may be read-only.
    }

    public void Dispose() => Interlocked.Exchange(ref _lock, null)?.Dispose();

    /// <summary>Also looks where an interrupted promotion, of this release or of 10.4.0, has moved the database. The
    /// original comes first, because a staged file beside it may be half a copy.</summary>
    internal string? FindDatabase(StandbyRecord record)
    {
        string[] staged = [Path.Combine(Data.PromotionStage, "snap/db"), new MemberFiles(Data.Files.Partial).PageFile];
        return Array.Find([PathOf(record.File), .. record.IsPromoted ? staged : []], disk.FileExists);
    }

    private static string Locate(IDisk disk, DataDirectory data)
    {
        if (disk.DirectoryExists(data.InnerStandby))
            return data.InnerStandby;
        bool isBeside = disk.DirectoryExists(data.Files.Standby) || !disk.DirectoryExists(data.Root);
        return isBeside ? data.Files.Standby : data.InnerStandby;
    }
}
