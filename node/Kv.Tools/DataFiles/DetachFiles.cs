using System.Text;
using Kv.Backup;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Primitives;
using Kv.Replication;

namespace Kv.Tools.DataFiles;

/// <summary>The files that show how far <see cref="DirectoryDetach"/> has come. Each step is durable before the next.
/// <code>
/// wal              beside it        state
/// the old WAL                       not started
/// the placeholder  wal.detaching    the old WAL's entries are being applied
/// the placeholder  wal.next         the database has every entry; its members and the WAL are being replaced
/// missing          wal.next         the new WAL is complete
/// the new WAL                       done
/// </code>
/// The placeholder is named like a segment but is not one, so neither kv-node nor etcd starts on a half-changed
/// directory. It contains the report of <c>data inspect</c> from before the change.</summary>
internal sealed class DetachFiles(IDisk disk, MemberFiles files)
{
    private const string PlaceholderName = "ffffffffffffffff-0000000000000000.wal";

    public string OldLog => files.Log + ".detaching";

    public string NextLog => files.Log + ".next";

    public bool IsApplying => disk.DirectoryExists(OldLog);

    public bool IsReplacing => disk.DirectoryExists(NextLog) && disk.FileExists(Placeholder);

    public bool IsNextLogComplete => disk.DirectoryExists(NextLog) && !disk.FileExists(Placeholder);

    /// <summary>The member's files with the WAL that matches the database, unless <see cref="IsReplacing"/>.</summary>
    public MemberFiles Current => new(files.Root, IsApplying ? OldLog : IsNextLogComplete ? NextLog : files.Log);

    private string Placeholder => Path.Combine(files.Log, PlaceholderName);

    /// <summary>Locks the database file, so that no server can start until the result is disposed. Returns null if
    /// there is no such file.</summary>
    /// <exception cref="IOException">The directory is in use or cannot be read.</exception>
    public IFile? LockDatabase()
    {
        // List each level of the path, so that an unreadable directory fails instead of looking empty.
        if (!disk.DirectoryExists(files.Root))
        {
            RequireMissing(files.Root);
            return null;
        }

        if (new DataDirectory(disk, files.Root).HasPlaceholder)
            return null;

        string path = files.Root;
        foreach (string name in Path.GetRelativePath(files.Root, files.PageFile).Split('/'))
        {
            if (!disk.List(path).Contains(name))
                return null;
            path = Path.Combine(path, name);
        }

        IFile file = disk.Open(path, FileAccessMode.Read);
        if (file.TryLock())
            return file;
        file.Dispose();
        throw new PageFileLockedException(path);
    }

    /// <summary>Moves the old WAL aside, and puts the placeholder in its place.</summary>
    public void BeginApplying(string report)
    {
        if (!IsApplying)
            Move(files.Log, OldLog);
        disk.CreateDirectory(files.Log);
        RequireNoOtherLog();
        using (IFile file = disk.Open(Placeholder, FileAccessMode.Create))
        {
            file.Write(0, Encoding.UTF8.GetBytes(report));
            file.Sync();
        }

        disk.SyncDirectory(files.Log);
        SyncParent();
    }

    public void BeginReplacing()
    {
        if (IsApplying)
            disk.Rename(OldLog, NextLog);
        SyncParent(); // an earlier run may have been killed before its sync
    }

    /// <summary>Returns the report in the placeholder.</summary>
    public string ReadReport()
    {
        using IFile file = disk.Open(Placeholder, FileAccessMode.Read);
        byte[] report = new byte[file.Length];
        file.Read(0, report);
        return Encoding.UTF8.GetString(report);
    }

    /// <summary>Puts the new WAL in place of the placeholder.</summary>
    public void Finish()
    {
        if (disk.DirectoryExists(files.Log))
        {
            RequireNoOtherLog();
            disk.DeleteDirectory(files.Log);
            SyncParent();
        }

        Move(NextLog, files.Log);
    }

    // A server may have started in the moment without a placeholder. Its WAL may hold acknowledged writes.
    private void RequireNoOtherLog()
    {
        if (disk.List(files.Log).Any(name => name != PlaceholderName))
        {
            throw new CommandFailedException(
                $"a server created the WAL {files.Log} after an interrupted detach; start again from a new copy");
        }
    }

    private void RequireMissing(string path)
    {
        try
        {
            disk.Open(path, FileAccessMode.Read).Dispose();
        }
        catch (FileNotFoundException)
        {
            return;
        }

        throw new IOException($"{path} is not a directory");
    }

    private void Move(string from, string to)
    {
        disk.Rename(from, to);
        SyncParent();
    }

    private void SyncParent() => disk.SyncDirectory(Path.GetDirectoryName(files.Log)!);
}
