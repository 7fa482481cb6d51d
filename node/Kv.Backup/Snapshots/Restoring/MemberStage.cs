using Kv.Files;
using Kv.Files.Log;
using Kv.Primitives;
using Kv.Replication;

namespace Kv.Backup;

/// <summary>The place in a <see cref="DataDirectory"/> where every restore and promotion builds its member.
/// <code>
/// 1  lock the placeholder, so that no server starts, and delete what an interrupted attempt has left
/// 2  write the database into the stage
/// 3  write the WAL into the stage, or into its own directory
/// 4  rename the stage to member; this is the commit point
/// </code></summary>
/// <param name="folder">The directory's stage for a restore, or that for a promotion.</param>
internal sealed class MemberStage(IDisk disk, RestoreOptions options, string folder) : IDisposable
{
    /// <summary>Disk space for the WAL, which preallocates the current segment and the next one.</summary>
    public const long LogBytes = 2 * 64_000_000;

    /// <summary>The term of a restored WAL. The first election raises it, before any write is acknowledged.</summary>
    public const ulong FirstTerm = 1;

    private readonly DataDirectory _data = new(disk, options.DataDirectory);
    private readonly MemberFiles _final = new(options.DataDirectory, options.WalDirectory);
    private IFile? _placeholder;
    private bool _hasCreatedRoot;
    private bool _hasCreatedLog;

    public string Snapshots => Staged(_final.Snapshots);

    public string PageFile => Staged(_final.PageFile);

    public string Log => HasSeparateLog ? _final.Log : Staged(_final.Log);

    private bool HasSeparateLog => !DataDirectory.IsWithin(_final.Log, _final.Member);

    /// <param name="expected">Further paths that the data directory may hold.</param>
    public void Begin(params string[] expected)
    {
        _data.RequireEmpty([.. expected, folder, Log]);
        _hasCreatedRoot = !disk.DirectoryExists(_data.Root);
        CreateDurably(_data.Root);
        _placeholder = _data.LockPlaceholder();
        disk.SyncDirectory(_data.Root);

        Clear();
        RequireEmptyLog();
        CreateDurably(Snapshots);
        _hasCreatedLog = !disk.DirectoryExists(Log);
        CreateDurably(Log);
    }

    /// <exception cref="CommandFailedException">A database of this size and the WAL do not fit.</exception>
    public void RequireSpace(Func<string, long> freeBytesAt, long bytes)
    {
        DiskSpaceCheck.Require(freeBytesAt(_data.Root), HasSeparateLog ? bytes : bytes + LogBytes, _data.Root);
        if (HasSeparateLog)
            DiskSpaceCheck.Require(freeBytesAt(Log), LogBytes, Log);
    }

    /// <param name="clusterId">The ID of the new cluster, which is recorded with the origin.</param>
    public void Commit(RestoreOrigin? origin, ulong clusterId)
    {
        origin?.Save(disk, _data.OriginFile, options.BumpRevision, clusterId);
        foreach (string directory in new[] { Log, Snapshots, _data.Root })
            disk.SyncDirectory(directory);

        // Without the placeholder, another restore may take over the stage. The rename then fails on its placeholder.
        using IFile? held = Interlocked.Exchange(ref _placeholder, null);
        disk.DeleteFile(_final.Member);
        disk.Rename(folder, _final.Member);
        disk.SyncDirectory(_data.Root);
    }

    /// <summary>Removes what a failed attempt has written.</summary>
    public void Abandon()
    {
        if (_placeholder is null)
            return;
        try
        {
            Clear();
            if (_hasCreatedLog && disk.DirectoryExists(Log) && disk.List(Log).Count == 0)
                disk.DeleteDirectory(Log);
            if (!disk.DirectoryExists(_data.InnerStandby))
                disk.DeleteFile(_final.Member);
            if (_hasCreatedRoot && disk.List(_data.Root).Count == 0)
                disk.DeleteDirectory(_data.Root);
        }
        catch (IOException)
        {
            // The first failure says more, and the next attempt clears the stage.
        }
    }

    public void Dispose() => _placeholder?.Dispose();

    private string Staged(string path) => Path.Combine(folder, Path.GetRelativePath(_final.Member, path));

    private void Clear()
    {
        if (disk.FileExists(_data.OriginFile))
            disk.DeleteFile(_data.OriginFile);
        if (!disk.DirectoryExists(folder))
            return;

        // A WAL that has been in use stays: it may have been put back since the interrupted attempt.
        if (HasSeparateLog && LogReader.Exists(disk, Log) && IsLogUnused())
            LogCreation.Discard(disk, Log);
        disk.DeleteDirectory(folder);
    }

    private bool IsLogUnused()
    {
        try
        {
            return LogReader.Summarize(disk, Log).State.Term <= FirstTerm;
        }
        catch (CorruptDataException)
        {
            return false;
        }
    }

    private void RequireEmptyLog()
    {
        if (!disk.DirectoryExists(Log))
            return;
        foreach (string name in disk.List(Log))
        {
            if (name != LogCreation.LostAndFound && Path.GetExtension(name) != ".tmp")
                throw DataDirectory.NotEmpty("wal-dir", Log, $"it contains {name}");
        }
    }

    // A file is durable only if the entries of all its parent directories are.
    private void CreateDurably(string directory)
    {
        disk.CreateDirectory(directory);
        for (string path = directory; Path.GetDirectoryName(path) is { } parent; path = parent)
            disk.SyncAncestor(parent.Length == 0 ? "." : parent);
    }
}
