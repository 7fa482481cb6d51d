using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Kv.Testing;

/// <summary>Makes the kernel block another process that opens one of the given paths for writing, as a hung disk would.
/// It holds a file lease, which needs no privileges. Linux breaks the lease after 45 s by default.</summary>
public sealed partial class OpenBlocker : IDisposable
{
    private const int SetSignal = 10; // F_SETSIG
    private const int SetLease = 1024; // F_SETLEASE
    private const int UrgentSignal = 23; // SIGURG
    private const int ReadLease = 0; // F_RDLCK

    private readonly SafeFileHandle _file;

    /// <summary>Creates the paths as links to one empty file.</summary>
    public OpenBlocker(string file, IEnumerable<string> paths)
    {
        // The file is never open for writing. A child process could inherit that descriptor and prevent the lease.
        const int CreateReadOnly = 0x80040; // O_RDONLY | O_CREAT | O_CLOEXEC
        const int Mode = 0x180; // 0600
        _file = new SafeFileHandle(Open(file, CreateReadOnly, Mode), ownsHandle: true);

        // The holder of a lease is signaled. The default, SIGIO, would end this process; SIGURG is ignored.
        Require(Control(_file, SetSignal, UrgentSignal));
        Require(Control(_file, SetLease, ReadLease));
        foreach (string path in paths)
            Require(Link(file, path));
    }

    public void Dispose() => _file.Dispose();

    private static void Require(int result)
    {
        if (result != 0)
            throw new IOException($"cannot block a file: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags, int mode);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, int command, nint argument);

    [LibraryImport("libc", EntryPoint = "link", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Link(string existing, string name);
}
