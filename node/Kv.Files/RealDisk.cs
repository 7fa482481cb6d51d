using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Kv.Files;

/// <summary>The real Linux file system. Errors include the operation, the path and the kernel's message.</summary>
/// <param name="skipsSyncs">Disables fsync, so a machine crash loses acknowledged writes. Intended for users' tests on
/// slow disks.</param>
public sealed class RealDisk(bool skipsSyncs = false) : IDisk
{
    private const int FileMode = 0x180; // 0600
    private const int DirectoryMode = 0x1C0; // 0700

    private readonly LargeFileDeleter _shredder = new();

    public DiskActivity Activity { get; } = new();

    public bool FileExists(string path) => File.Exists(path);

    public bool DirectoryExists(string path) => Directory.Exists(path);

    public IReadOnlyList<string> List(string directory)
    {
        using DiskCalls tracked = Track("list", directory);
        try
        {
            string[] names = [.. Directory.EnumerateFileSystemEntries(directory).Select(path =>
                Path.GetFileName(path))];
            Array.Sort(names, StringComparer.Ordinal);
            return names;
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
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
        SafeFileHandle handle = OpenHandle(path, flags);
        bool isWritable = mode != FileAccessMode.Read;
        return new RealFile(path, handle, isWritable, skipsSyncs, isWritable ? Activity.Track(path) : null);
    }

    public void CreateDirectory(string path)
    {
        FollowUps.RequireMayBlock();
        string? parent = Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(path));
        if (!string.IsNullOrEmpty(parent) && !Directory.Exists(parent))
            CreateDirectory(parent);
        if (LinuxCalls.MakeDirectory(path, DirectoryMode) == 0)
            return;

        int error = Marshal.GetLastPInvokeError();
        if (!Directory.Exists(path))
            throw LinuxCalls.Failure("create directory", path, error);
    }

    public void Rename(string from, string to)
    {
        using DiskCalls tracked = Track("rename", from);
        if (LinuxCalls.Rename(from, to) != 0)
            throw LinuxCalls.Failure("rename", $"{from} to {to}");
    }

    public void DeleteFile(string path)
    {
        using DiskCalls tracked = Track("delete", path);
        if (LinuxCalls.Unlink(path) != 0)
            throw LinuxCalls.Failure("delete", path);
    }

    public void DeleteLargeFile(string path)
    {
        var content = new FileStream(OpenHandle(path, LinuxCalls.OpenReadWrite), FileAccess.Write, bufferSize: 0);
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
        try
        {
            Directory.Delete(path, recursive: true);
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    public void SyncDirectory(string path)
    {
        if (skipsSyncs)
            return;
        using DiskCalls tracked = Track(DiskCalls.Sync, path);
        using SafeFileHandle directory = OpenHandle(path, LinuxCalls.OpenReadOnly);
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

    // File.OpenHandle is unsuitable: it takes its own locks, uses mode 0666 and throws exceptions other than
    // IOException.
    private static SafeFileHandle OpenHandle(string path, int flags)
    {
        while (true)
        {
            int descriptor = LinuxCalls.Open(path, flags | LinuxCalls.OpenCloseOnExec, FileMode);
            if (descriptor >= 0)
                return new SafeFileHandle(descriptor, ownsHandle: true);

            int error = Marshal.GetLastPInvokeError();
            if (error == LinuxCalls.NotFound)
                throw new FileNotFoundException($"open {path}: no such file or directory", path);
            if (error != LinuxCalls.Interrupted)
                throw LinuxCalls.Failure("open", path, error);
        }
    }
}
