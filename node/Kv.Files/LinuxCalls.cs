using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Kv.Files;

/// <summary>Linux system calls that .NET lacks, or wraps with different permissions, errors or locking. The constants
/// used here are the same on x86-64 and arm64, except for <see cref="OpenDirect"/>.</summary>
internal static partial class LinuxCalls
{
    public const int OpenReadOnly = 0;
    public const int OpenReadWrite = 2;
    public const int OpenCreate = 0x40;
    public const int OpenTruncate = 0x200;
    public const int OpenCloseOnExec = 0x80000;
    public static readonly int OpenDirect =
        RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 0x10000 : 0x4000;

    public const int ProtectRead = 1;
    public const int MapShared = 1;
    public const int MapNoReserve = 0x4000;
    public static readonly nint MapFailed = -1;

    public const int AdviceRandom = 1;
    public const int AdviceWillNeed = 3;
    public const int AdvicePopulateRead = 22;
    public const int UsageOfThread = 1;

    public const int LockExclusive = 2;
    public const int LockNonBlocking = 4;
    public const int LockRelease = 8;
    public const int SetOpenFileLock = 37; // F_OFD_SETLK
    public const short WriteLock = 1;
    public const short NoLock = 2;

    public const int SeekData = 3;
    public const int SeekHole = 4;

    public const int EmptyPath = 0x1000; // AT_EMPTY_PATH
    public const uint StatusLinks = 4; // STATX_NLINK
    public const uint StatusInode = 0x100; // STATX_INO

    public const short Writable = 4; // POLLOUT

    public const int NotPermitted = 1; // EPERM
    public const int NotFound = 2; // ENOENT
    public const int Interrupted = 4; // EINTR
    public const int InputOutput = 5; // EIO
    public const int NoFurtherData = 6; // ENXIO
    public const int WouldBlock = 11; // EAGAIN
    public const int NoAccess = 13; // EACCES
    public const int InvalidArgument = 22; // EINVAL
    public const int NoSpace = 28; // ENOSPC
    public const int ReadOnlyFileSystem = 30; // EROFS
    public const int NoSuchCall = 38; // ENOSYS
    public const int BadMessage = 74; // EBADMSG
    public const int NotSupported = 95; // EOPNOTSUPP
    public const int Unclean = 117; // EUCLEAN
    public const int NoQuota = 122; // EDQUOT

    private const string LibC = "libc";

    [LibraryImport(LibC, EntryPoint = "pread", SetLastError = true)]
    public static partial nint Read(SafeFileHandle file, ref byte destination, nuint count, long offset);

    [LibraryImport(LibC, EntryPoint = "pwrite", SetLastError = true)]
    public static partial nint Write(SafeFileHandle file, in byte source, nuint count, long offset);

    [LibraryImport(LibC, EntryPoint = "write", SetLastError = true)]
    public static partial nint WriteNext(SafeFileHandle file, in byte source, nuint count);

    [LibraryImport(LibC, EntryPoint = "lseek", SetLastError = true)]
    public static partial long Seek(SafeFileHandle file, long offset, int whence);

    [LibraryImport(LibC, EntryPoint = "poll", SetLastError = true)]
    public static partial int Poll(ref PollEntry entries, nuint count, int milliseconds);

    [LibraryImport(LibC, EntryPoint = "ftruncate", SetLastError = true)]
    public static partial int SetLength(SafeFileHandle file, long length);

    [LibraryImport(LibC, EntryPoint = "fsync", SetLastError = true)]
    public static partial int Sync(SafeFileHandle file);

    [LibraryImport(LibC, EntryPoint = "fdatasync", SetLastError = true)]
    public static partial int SyncContent(SafeFileHandle file);

    [LibraryImport(LibC, EntryPoint = "fallocate", SetLastError = true)]
    public static partial int Allocate(SafeFileHandle file, int mode, long offset, long length);

    [LibraryImport(LibC, EntryPoint = "flock", SetLastError = true)]
    public static partial int Lock(SafeFileHandle file, int operation);

    [LibraryImport(LibC, EntryPoint = "fcntl", SetLastError = true)]
    public static partial int LockRange(SafeFileHandle file, int command, in RangeLock range);

    [LibraryImport(LibC, EntryPoint = "statx", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int GetStatus(SafeFileHandle file, string path, int flags, uint mask, out FileStatus status);

    [LibraryImport(LibC, EntryPoint = "mmap", SetLastError = true)]
    public static partial nint Map(nint address, nuint length, int protection, int flags, SafeFileHandle file, long at);

    [LibraryImport(LibC, EntryPoint = "munmap", SetLastError = true)]
    public static partial int Unmap(nint address, nuint length);

    [LibraryImport(LibC, EntryPoint = "madvise")]
    public static partial int Advise(nint address, nuint length, int advice);

    [LibraryImport(LibC, EntryPoint = "getrusage")]
    public static partial int GetUsage(int who, out Usage usage);

    /// <summary>Creates an exception from the last errno, naming the action and the path.</summary>
    public static IOException Failure(string action, string path) =>
        Failure(action, path, Marshal.GetLastPInvokeError());

    public static IOException Failure(string action, string path, int error)
    {
        // Go's texts are those of the C library, with a small first letter.
        string reason = Marshal.GetPInvokeErrorMessage(error);
        string message = $"{action} {path}: {char.ToLowerInvariant(reason[0])}{reason[1..]}";
        return error is NoSpace or NoQuota ? new DiskFullException(message, error) : new IOException(message, error);
    }

    /// <summary>Whether a read failed because of what the device holds. File systems report their own checksums so.
    /// </summary>
    public static bool IsBadSector(IOException fault) => fault.HResult is InputOutput or BadMessage or Unclean;

    /// <summary>Fields of <c>struct statx</c>. Unlike <c>struct stat</c>, it is the same on all processors.
    /// </summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    public struct FileStatus
    {
        [FieldOffset(0)]
        public uint Mask;

        [FieldOffset(16)]
        public uint LinkCount;

        [FieldOffset(28)]
        public ushort Mode;

        [FieldOffset(32)]
        public ulong Inode;

        [FieldOffset(136)]
        public ulong Device;
    }

    /// <summary>Fields of <c>struct rusage</c>.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 144)]
    public struct Usage
    {
        [FieldOffset(72)]
        public long MajorFaults;

        [FieldOffset(88)]
        public long BlocksRead;
    }

    /// <summary><c>struct pollfd</c>.</summary>
    [StructLayout(LayoutKind.Sequential, Size = 8)]
    public struct PollEntry
    {
        public int File;
        public short Events;
    }

    /// <summary><c>struct flock</c>. If only the kind is set, the lock covers the whole file.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct RangeLock
    {
        public short Kind;
        public short Whence;
        public long Start;
        public long Length;
        public int Process;
    }
}
