using System.Buffers;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Kv.Files;

/// <summary>Reads an open file past the page cache, through a second descriptor with O_DIRECT.</summary>
internal sealed class UncachedReader : IDisposable
{
    // O_DIRECT needs an aligned address, offset and length.
    private const int Alignment = 4096;
    private const int PieceBytes = 256 * 1024;

    private readonly SafeFileHandle _handle;
    private readonly string _path;

    private UncachedReader(SafeFileHandle handle, string path) => (_handle, _path) = (handle, path);

    /// <summary>Returns null if the file cannot be reopened with O_DIRECT.</summary>
    public static UncachedReader? TryOpen(SafeFileHandle file, string path)
    {
        // Reopen through /proc, because the path may have been renamed or replaced since the file was opened.
        string same = $"/proc/self/fd/{file.DangerousGetHandle()}";
        int descriptor = PathCalls.Open(same, LinuxCalls.OpenDirect | LinuxCalls.OpenCloseOnExec, mode: 0);
        if (descriptor >= 0)
            return new UncachedReader(new SafeFileHandle(descriptor, ownsHandle: true), path);
        int error = Marshal.GetLastPInvokeError();
        return error is LinuxCalls.InvalidArgument or LinuxCalls.NotFound or LinuxCalls.NoAccess
            ? null
            : throw LinuxCalls.Failure("open", path, error);
    }

    /// <summary>Returns the number of bytes read, or null if the device needs another alignment.</summary>
    public unsafe int? Read(long offset, Span<byte> destination)
    {
        byte[] rented = ArrayPool<byte>.Shared.Rent(Math.Min(destination.Length, PieceBytes) + (3 * Alignment));
        try
        {
            fixed (byte* start = rented)
            {
                int skipped = (int)((Alignment - ((nuint)start % Alignment)) % Alignment);
                return Read(offset, destination, rented.AsSpan(skipped));
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(rented);
        }
    }

    public void Dispose() => _handle.Dispose();

    private int? Read(long offset, Span<byte> destination, Span<byte> aligned)
    {
        int done = 0;
        while (done < destination.Length)
        {
            int before = (int)((offset + done) % Alignment);
            int wanted = Math.Min(destination.Length - done, PieceBytes);
            int length = (before + wanted + Alignment - 1) / Alignment * Alignment;
            nint count = LinuxCalls.Read(_handle, ref aligned[0], (nuint)length, offset + done - before);
            int error = count < 0 ? Marshal.GetLastPInvokeError() : 0;
            if (error == LinuxCalls.Interrupted)
                continue;
            if (error != 0)
                return error == LinuxCalls.InvalidArgument ? null : throw LinuxCalls.Failure("read", _path, error);
            int found = Math.Min((int)count - before, wanted);
            if (found <= 0)
                break;
            aligned.Slice(before, found).CopyTo(destination[done..]);
            done += found;
        }

        return done;
    }
}
