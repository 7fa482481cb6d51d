using System.Runtime.InteropServices;

namespace Kv.Ctl.Terminals;

/// <summary>C library calls that .NET does not expose. The constants are equal on x86-64 and arm64.</summary>
internal static partial class Libc
{
    public const int BrokenPipe = 32; // EPIPE
    public const int Readable = 1; // POLLIN
    public const int Writable = 4; // POLLOUT
    public const int TerminalModeWords = 16; // room for struct termios
    public const int LocalFlagsIndex = 3; // c_lflag
    public const uint Echo = 8;

    private const int PipeSignal = 13; // SIGPIPE
    private const int Interrupted = 4; // EINTR
    private const int WouldBlock = 11; // EAGAIN

    /// <summary>If the last error is temporary, waits until the descriptor is ready and returns true.</summary>
    public static bool WaitToRetry(int descriptor, int events)
    {
        if (Marshal.GetLastPInvokeError() is not (Interrupted or WouldBlock))
            return false;
        _ = Poll([descriptor, events], 1, Timeout.Infinite);
        return true;
    }

    /// <summary>.NET ignores SIGPIPE, and a child would inherit that. It inherits no handler, so the signal gets one
    /// that has no effect. A handler must not be managed code.</summary>
    public static void KeepPipeSignalForChildren() =>
        _ = SetHandler(PipeSignal, NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), "getpid"));

    [LibraryImport("libc", EntryPoint = "read", SetLastError = true)]
    public static partial nint Read(int descriptor, Span<byte> buffer, nint length);

    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    public static partial nint Write(int descriptor, ReadOnlySpan<byte> bytes, nint length);

    [LibraryImport("libc", EntryPoint = "tcgetattr")]
    public static partial int GetTerminalMode(int descriptor, Span<uint> mode);

    [LibraryImport("libc", EntryPoint = "tcsetattr")]
    public static partial int SetTerminalMode(int descriptor, int when, ReadOnlySpan<uint> mode);

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetHandler(int signal, nint handler);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(Span<int> request, nint count, int milliseconds);
}
