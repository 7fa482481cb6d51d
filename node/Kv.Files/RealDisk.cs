using Microsoft.Win32.SafeHandles;

namespace Kv.Files;

/// <summary>The real Linux file system. Errors include the operation, the path and the kernel's message.</summary>
/// <param name="skipsSyncs">Disables fsync, so a machine crash loses acknowledged writes. Intended for users' tests on
/// slow disks.</param>
public sealed class RealDisk(bool skipsSyncs = false) : IDisk
{
    private readonly LargeFileDeleter _shredder = new();

    public DiskActivity Activity { get; } = new();

    public bool FileExists(string path) => UserFile.Exists(path);

    public bool DirectoryExists(string path) => UserFile.TypeOf(path) == PathCalls.DirectoryType;

    public IReadOnlyList<string> List(string directory)
    {
        using DiskCalls tracked = Track("list", directory);
        List<string> names = PathCalls.List(directory);
        names.Sort(StringComparer.Ordinal);
        return names;
    }

    public IFile Open(string path, FileAccessMode mode)
    {
        int flags = mode switch
        {
            FileAccessMode.Read => LinuxCalls.OpenReadOnly,
            FileAccessMode.ReadWrite => LinuxCalls.OpenReadWrite,
            _ => LinuxCalls.OpenReadWrite | LinuxCalls.OpenCreate | LinuxCalls.OpenTruncate,
        };
        using DiskCalls tracked = Track("open", path);
        SafeFileHandle handle = UserFile.OpenHandle(path, flags);
        bool isWritable = mode != FileAccessMode.Read;
        return new RealFile(path, handle, isWritable, skipsSyncs, isWritable ? Activity.Track(path) : null);
    }

    public void CreateDirectory(string path)
    {
        FollowUps.RequireMayBlock();
        UserFile.CreateDirectory(path, UserFile.OwnerOnly | UnixFileMode.UserExecute);
    }

    public void Rename(string from, string to)
    {
        using DiskCalls tracked = Track("rename", from);
        UserFile.Rename(from, to);
    }

    public void DeleteFile(string path)
    {
        using DiskCalls tracked = Track("delete", path);
        if (PathCalls.Unlink(path) != 0)
            throw LinuxCalls.Failure("delete", path);
    }

    public void DeleteLargeFile(string path)
    {
        var content =
            new FileStream(UserFile.OpenHandle(path, LinuxCalls.OpenReadWrite), FileAccess.Write, bufferSize: 0);
        try
        {
            DeleteFile(path);
        }
        catch
        {
            content.Dispose();
            throw;
        }

        _shredder.Free(content);
    }

    public void DeleteDirectory(string path)
    {
        FollowUps.RequireMayBlock();

        // A link is deleted, never followed. With a slash at its end, the kernel would follow it.
        path = path.TrimEnd('/');
        if (UserFile.TypeOf(path, PathCalls.NoFollow) != PathCalls.DirectoryType)
        {
            DeleteFile(path);
            return;
        }

        foreach (string name in List(path))
            DeleteDirectory(Path.Combine(path, name));
        if (PathCalls.RemoveDirectory(path) != 0)
            throw LinuxCalls.Failure("delete", path);
    }

    public void SyncDirectory(string path)
    {
        if (skipsSyncs)
            return;
        using DiskCalls tracked = Track(DiskCalls.Sync, path);
        using SafeFileHandle directory = UserFile.OpenHandle(path is "" ? "." : path, LinuxCalls.OpenReadOnly);
        if (LinuxCalls.Sync(directory) != 0)
            throw LinuxCalls.Failure("sync directory", path);
    }

    public void SyncAncestor(string path)
    {
        try
        {
            SyncDirectory(path);
        }
        catch (IOException fault) when (
            fault.HResult is LinuxCalls.NoAccess or LinuxCalls.InvalidArgument or LinuxCalls.ReadOnlyFileSystem)
        {
            // The directory is not readable, or its file system has no fsync. It is then almost never one in which this
            // process can create an entry. If it is, ext4, XFS and Btrfs persist the entry with the child's own sync.
        }
    }

    // Tracks a single call until the result is disposed.
    private DiskCalls Track(string name, string path)
    {
        FollowUps.RequireMayBlock();
        DiskCalls calls = Activity.Track(path);
        _ = calls.Begin(name);
        return calls;
    }
}
