using System.Runtime.InteropServices;
using Kv.Primitives;
using static Kv.Files.LinuxCalls;

namespace Kv.Files;

/// <summary>The Linux system calls that take a path. The kernel gets the name as it was given.</summary>
internal static partial class PathCalls
{
    public const int OpenWriteOnly = 1;
    public const int OpenExclusive = 0x80;
    public const int OpenAppend = 0x400;
    public const int NoFollow = 0x100; // AT_SYMLINK_NOFOLLOW
    public const uint TypeMask = 0xF000; // S_IFMT
    public const uint DirectoryType = 0x4000; // S_IFDIR
    public const uint StatusType = 1; // STATX_TYPE
    public const int NotDirectory = 20; // ENOTDIR
    public const int IsDirectory = 21; // EISDIR

    private const string LibC = "libc";
    private const int WorkingDirectory = -100; // AT_FDCWD
    private const int EntryNameOffset = 19; // of d_name in struct dirent

    [LibraryImport(LibC, EntryPoint = "open", SetLastError = true, StringMarshallingCustomType = typeof(NativePath))]
    public static partial int Open(string path, int flags, int mode);

    [LibraryImport(LibC, EntryPoint = "mkdir", SetLastError = true, StringMarshallingCustomType = typeof(NativePath))]
    public static partial int MakeDirectory(string path, int mode);

    [LibraryImport(LibC, EntryPoint = "rename", SetLastError = true, StringMarshallingCustomType = typeof(NativePath))]
    public static partial int Rename(string from, string to);

    [LibraryImport(LibC, EntryPoint = "unlink", SetLastError = true, StringMarshallingCustomType = typeof(NativePath))]
    public static partial int Unlink(string path);

    [LibraryImport(LibC, EntryPoint = "rmdir", SetLastError = true, StringMarshallingCustomType = typeof(NativePath))]
    public static partial int RemoveDirectory(string path);

    [LibraryImport(LibC, EntryPoint = "access")]
    public static partial int Access(ReadOnlySpan<byte> path, int mode);

    public static uint TypeOf(in FileStatus status) => status.Mode & TypeMask;

    public static int GetStatus(string path, int flags, uint mask, out FileStatus status) =>
        GetStatusAt(WorkingDirectory, path, flags, mask, out status);

    public static unsafe List<string> List(string path)
    {
        nint directory;
        while ((directory = OpenDirectory(path)) == 0)
        {
            if (Marshal.GetLastPInvokeError() != Interrupted)
                throw Failure("open", path);
        }

        List<string> names = [];
        for (nint entry; (entry = ReadDirectory(directory)) != 0 || Marshal.GetLastPInvokeError() == Interrupted;)
        {
            if (entry == 0)
                continue;
            var bytes = MemoryMarshal.CreateReadOnlySpanFromNullTerminated((byte*)entry + EntryNameOffset);
            if (RawText.Decode(bytes) is not ("." or "..") and var name)
                names.Add(name);
        }

        int error = Marshal.GetLastPInvokeError();
        _ = CloseDirectory(directory);
        return error == 0 ? names : throw Failure("list", path, error);
    }

    [LibraryImport(LibC, EntryPoint = "statx", SetLastError = true, StringMarshallingCustomType = typeof(NativePath))]
    private static partial int GetStatusAt(int directory, string path, int flags, uint mask, out FileStatus status);

    [LibraryImport(LibC, EntryPoint = "opendir", SetLastError = true, StringMarshallingCustomType = typeof(NativePath))]
    private static partial nint OpenDirectory(string path);

    [LibraryImport(LibC, EntryPoint = "readdir", SetLastError = true)]
    private static partial nint ReadDirectory(nint directory);

    [LibraryImport(LibC, EntryPoint = "closedir")]
    private static partial int CloseDirectory(nint directory);
}
