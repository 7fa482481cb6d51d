using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Kv.Storage;

/// <summary>The real Linux file system. Errors include the operation, the path and the kernel's message.</summary>
/// <param name="skipsSyncs">Disables fsync, so a machine crash loses acknowledged writes. Intended for users' tests on
/// slow disks.</param>
public sealed class RealDisk(bool skipsSyncs = false) : IDisk
{
    private const int FileMode = 0x180; // 0600
    private const int DirectoryMode = 0x1C0; // 0700

    private readonly LargeFileDeleter _shredder = new();

    public bool FileExists(string path) => File.Exists(path);

    public bool DirectoryExists(string path) => Directory.Exists(path);

    public IReadOnlyList<string> List(string directory)
    {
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
        return new RealFile(path, OpenHandle(path, flags), isWritable: mode != FileAccessMode.Read, skipsSyncs);
    }

    public void CreateDirectory(string path)
    {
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
        if (LinuxCalls.Rename(from, to) != 0)
            throw LinuxCalls.Failure("rename", $"{from} to {to}");
    }

    public void DeleteFile(string path)
    {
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
        using SafeFileHandle directory = OpenHandle(path, LinuxCalls.OpenReadOnly);
        if (LinuxCalls.Sync(directory) != 0)
            throw LinuxCalls.Failure("sync directory", path);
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
