using System.Runtime.InteropServices;

namespace Kv.Files;

/// <summary>A locked, private file that gets its final name once it is complete. The kubectl plugin uses it too, so it
/// works on every operating system.</summary>
public sealed class DraftFile : IDisposable
{
    private readonly string _path;

    public DraftFile(string path)
    {
        // A leftover may be a link or readable by others, so it is replaced. Opening it first fails if another process
        // still holds its lock.
        _path = path;
        try
        {
            OpenLocked(isNew: false).Dispose();
        }
        catch (FileNotFoundException)
        {
            // There is no leftover, or it is a broken link.
        }

        Delete();
        Content = OpenLocked(isNew: true);
    }

    public FileStream Content { get; }

    /// <summary>Makes the content durable, and replaces <paramref name="target"/> in the same directory.</summary>
    public void Commit(string target)
    {
        Content.Flush(flushToDisk: true);
        if (!OperatingSystem.IsLinux())
        {
            File.Move(_path, target, overwrite: true);
            return;
        }

        // Two processes that start together can each take the other's draft for a leftover.
        if (!Descriptors.IsAtPath(Content.SafeFileHandle, _path))
            throw new IOException($"another process has deleted {_path}");
        var disk = new RealDisk();
        disk.Rename(_path, target);
        disk.SyncAncestor(UserFile.DirectoryOf(target)); // a drop box for backups may be writable but not readable
    }

    public void Delete()
    {
        if (OperatingSystem.IsLinux())
            UserFile.Delete(_path);
        else
            File.Delete(_path);
    }

    public void Dispose() => Content.Dispose();

    private FileStream OpenLocked(bool isNew)
    {
        FileAccess access = isNew ? FileAccess.ReadWrite : FileAccess.Read;
        if (!OperatingSystem.IsLinux())
        {
            var options = new FileStreamOptions
            {
                Mode = isNew ? FileMode.CreateNew : FileMode.Open,
                Access = access,
                Share = OperatingSystem.IsWindows() ? FileShare.Delete : FileShare.None,
                BufferSize = 0,
            };
            if (isNew && !OperatingSystem.IsWindows())
                options.UnixCreateMode = UserFile.OwnerOnly;
            return new FileStream(_path, options);
        }

        const int New = LinuxCalls.OpenReadWrite | LinuxCalls.OpenCreate | PathCalls.OpenExclusive;
        var handle = UserFile.OpenHandle(_path, isNew ? New : LinuxCalls.OpenReadOnly);
        if (LinuxCalls.Lock(handle, LinuxCalls.LockExclusive | LinuxCalls.LockNonBlocking) == 0
            || Marshal.GetLastPInvokeError() != LinuxCalls.WouldBlock) // some file systems have no locks
        {
            return new FileStream(handle, access, bufferSize: 0);
        }

        handle.Dispose();
        throw new IOException($"open {_path}: the file is being used by another process");
    }
}
