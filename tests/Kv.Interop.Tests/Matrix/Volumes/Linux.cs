using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Kv.Interop.Tests.Matrix.Volumes;

internal static partial class Linux
{
    public const int NotFound = 2;
    public const int Interrupted = 4;
    public const int IoError = 5;
    public const int NoSpace = 28;
    public const int NotImplemented = 38;
    public const int NotEmpty = 39;

    public static void Require(int result, string action)
    {
        if (result < 0)
            throw new IOException($"cannot {action}: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    public static SafeFileHandle Open(string path, bool isWritable)
    {
        const int ReadWrite = 2, CloseOnExec = 0x80000;
        int descriptor = Open(path, CloseOnExec | (isWritable ? ReadWrite : 0));
        Require(descriptor, $"open {path}");
        return new SafeFileHandle(descriptor, ownsHandle: true);
    }

    [LibraryImport("libc", EntryPoint = "read", SetLastError = true)]
    public static partial nint Read(SafeFileHandle file, Span<byte> bytes, nint count);

    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    public static partial nint Write(SafeFileHandle file, ReadOnlySpan<byte> bytes, nint count);

    [LibraryImport("libc", EntryPoint = "mount", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Mount(string source, string target, string type, nuint flags, string options);

    [LibraryImport("libc", EntryPoint = "umount2", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Unmount(string target, int flags);

    [LibraryImport("libc", EntryPoint = "unshare", SetLastError = true)]
    public static partial int Unshare(int kinds);

    [LibraryImport("libc", EntryPoint = "setns", SetLastError = true)]
    public static partial int Enter(SafeFileHandle space, int kind);

    [LibraryImport("libc", EntryPoint = "execvp", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Execute(string file, ReadOnlySpan<nint> arguments);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);
}
