using System.Runtime.InteropServices;
using System.Text;
using Kv.Primitives;
using Microsoft.Win32.SafeHandles;

namespace Kv.Files;

/// <summary>Opens a file by the name that a user gave, and reports the kernel's error as Go does:
/// <c>open PATH: permission denied</c>. Every failure is an <see cref="IOException"/>.
/// <para><see cref="File"/> is unsuitable. It makes a path absolute, which fails below a closed directory, and removes
/// <c>..</c> without following links. It also takes locks, and says that a file is missing if it cannot look.</para>
/// </summary>
public static class UserFile
{
    public const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private const UnixFileMode Everyone = (UnixFileMode)0x1B6; // 0666, before the umask
    private const UnixFileMode OpenDirectory = (UnixFileMode)0x1FF; // 0777, before the umask
    private const int Writing = PathCalls.OpenWriteOnly | LinuxCalls.OpenCreate;

    public static FileStream OpenRead(string path)
    {
        SafeFileHandle handle = OpenHandle(path, LinuxCalls.OpenReadOnly);
        if (!File.GetAttributes(handle).HasFlag(FileAttributes.Directory))
            return new FileStream(handle, FileAccess.Read, bufferSize: 0);
        handle.Dispose();
        throw LinuxCalls.Failure("read", path, PathCalls.IsDirectory);
    }

    public static FileStream Create(string path, UnixFileMode mode = Everyone) =>
        new(OpenHandle(path, Writing | LinuxCalls.OpenTruncate, mode), FileAccess.Write, bufferSize: 0);

    /// <summary>Each write goes to the end, even if another process writes or truncates the file.</summary>
    public static FileStream Append(string path, UnixFileMode mode = Everyone) =>
        new(OpenHandle(path, Writing | PathCalls.OpenAppend, mode), FileAccess.Write, bufferSize: 0);

    public static byte[] ReadBytes(string path)
    {
        using FileStream file = OpenRead(path);
        using var content = new MemoryStream();
        file.CopyTo(content);
        return content.ToArray();
    }

    public static string ReadText(string path)
    {
        using var reader = new StreamReader(OpenRead(path));
        return reader.ReadToEnd();
    }

    public static void WriteText(string path, string text)
    {
        using FileStream file = Create(path);
        file.Write(Encoding.UTF8.GetBytes(text));
    }

    /// <summary>A broken link counts as a file, so that no caller takes it for a free name.</summary>
    public static bool Exists(string path) =>
        (TypeOf(path) ?? TypeOf(path, PathCalls.NoFollow)) is not (null or PathCalls.DirectoryType);

    /// <summary>Deletes a file, if it exists.</summary>
    public static void Delete(string path)
    {
        if (PathCalls.Unlink(path) != 0 && Marshal.GetLastPInvokeError() != LinuxCalls.NotFound)
            throw LinuxCalls.Failure("remove", path);
    }

    public static void Rename(string from, string to)
    {
        if (PathCalls.Rename(from, to) != 0)
            throw LinuxCalls.Failure("rename", $"{from} to {to}");
    }

    /// <summary>Creates a directory and its parents, unless they exist.</summary>
    public static void CreateDirectory(string path, UnixFileMode mode = OpenDirectory)
    {
        string? parent = Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(path));
        if (!string.IsNullOrEmpty(parent) && TypeOf(parent) != PathCalls.DirectoryType)
            CreateDirectory(parent, mode);
        if (PathCalls.MakeDirectory(path, (int)mode) == 0)
            return;

        int error = Marshal.GetLastPInvokeError();
        if (TypeOf(path) != PathCalls.DirectoryType)
            throw LinuxCalls.Failure("create directory", path, error);
    }

    /// <summary>The paths of all entries in a file's directory, which is spelled as in the file's path.</summary>
    public static IEnumerable<string> ListBeside(string path) =>
        PathCalls.List(DirectoryOf(path)).Select(name => path[..(path.LastIndexOf('/') + 1)] + name);

    public static string DirectoryOf(string path) => Path.GetDirectoryName(path) is [_, ..] parent ? parent : ".";

    /// <summary>Resolves ".." as text, also after a link. etcd does that when it appends to its data directory.
    /// </summary>
    public static string Clean(string path)
    {
        string[] names = path.Split('/');
        if (!names.Contains(".."))
            return path;
        List<string> kept = [];
        foreach (string name in names.Where(name => name is not ("" or ".")))
        {
            if (name == ".." && kept is [.., not ".."])
                kept.RemoveAt(kept.Count - 1);
            else
                kept.Add(name);
        }

        return path[0] == '/' ? $"/{string.Join('/', kept)}" : string.Join('/', kept.DefaultIfEmpty("."));
    }

    /// <summary>Returns a path that ends in the directory's own name, so that a suffix makes it a sibling.</summary>
    public static string ToNamedDirectory(string path) => Path.GetFileName(path.TrimEnd('/')) is "" or "." or ".."
        ? Path.TrimEndingDirectorySeparator(Path.GetFullPath(path))
        : path.TrimEnd('/');

    /// <summary>Checks a database or snapshot that a command was given. Opening a missing or empty one would create a
    /// new database.</summary>
    public static void RequireDatabase(IDisk disk, string action, string path)
    {
        if (!disk.FileExists(path))
        {
            int error = disk.DirectoryExists(path) ? PathCalls.IsDirectory : LinuxCalls.NotFound;
            throw new CommandFailedException(LinuxCalls.Failure(action, path, error).Message);
        }

        using IFile file = disk.Open(path, FileAccessMode.Read);
        if (file.Read(0, stackalloc byte[1]) == 0)
            throw new CommandFailedException($"{path} is empty");
    }

    /// <summary>The type bits of the mode, or null if nothing has that name.</summary>
    internal static uint? TypeOf(string path, int flags = 0)
    {
        while (true)
        {
            if (PathCalls.GetStatus(path, flags, PathCalls.StatusType, out var status) == 0)
                return PathCalls.TypeOf(status);
            int error = Marshal.GetLastPInvokeError();
            if (error is LinuxCalls.NotFound or PathCalls.NotDirectory)
                return null;
            if (error is LinuxCalls.NotPermitted or LinuxCalls.NoSuchCall) // old seccomp profiles refuse statx
                return ManagedTypeOf(new FileInfo(path), flags);
            if (error != LinuxCalls.Interrupted)
                throw LinuxCalls.Failure("stat", path, error);
        }
    }

    internal static SafeFileHandle OpenHandle(string path, int flags, UnixFileMode mode = OwnerOnly)
    {
        while (true)
        {
            int descriptor = PathCalls.Open(path, flags | LinuxCalls.OpenCloseOnExec, (int)mode);
            if (descriptor >= 0)
                return new SafeFileHandle(descriptor, ownsHandle: true);

            int error = Marshal.GetLastPInvokeError();
            if (error == LinuxCalls.NotFound)
                throw new FileNotFoundException(LinuxCalls.Failure("open", path, error).Message, path);
            if (error != LinuxCalls.Interrupted)
                throw LinuxCalls.Failure("open", path, error);
        }
    }

    private static uint? ManagedTypeOf(FileInfo file, int flags) =>
        file.Exists || (flags == PathCalls.NoFollow && file.LinkTarget is not null) ? 0
        : Directory.Exists(file.FullName) ? PathCalls.DirectoryType : null;
}
