using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Kv.Files;

/// <summary>Operations on open files that .NET lacks.</summary>
public static class Descriptors
{
    /// <summary>Whether the path leads to the open file, also through symbolic links. False if the path cannot be
    /// followed, because a reader could not open the file there either.</summary>
    public static bool IsAtPath(SafeFileHandle file, string path)
    {
        const uint Inode = LinuxCalls.StatusInode;
        if (LinuxCalls.GetStatus(file, "", LinuxCalls.EmptyPath, Inode, out var opened) != 0)
        {
            // Old kernels and seccomp profiles do not offer the call.
            return Marshal.GetLastPInvokeError() is LinuxCalls.NoSuchCall or LinuxCalls.NotPermitted
                && File.Exists(path);
        }

        return PathCalls.GetStatus(path, flags: 0, Inode, out var named) == 0
            && (named.Device, named.Inode) == (opened.Device, opened.Inode);
    }

    /// <summary>Writes to an inherited descriptor. The console's stream ignores a closed pipe. A FileStream fails on a
    /// non-blocking pipe, and ignores the position that the descriptor may share with standard error.</summary>
    /// <exception cref="IOException">Not all bytes were written.</exception>
    public static void Write(SafeFileHandle file, string name, ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            nint count = LinuxCalls.WriteNext(file, in bytes[0], (nuint)bytes.Length);
            if (count >= 0)
            {
                bytes = bytes[(int)count..];
                continue;
            }

            if (Marshal.GetLastPInvokeError() is not (LinuxCalls.Interrupted or LinuxCalls.WouldBlock))
                throw LinuxCalls.Failure("write", name);
            var wait = new LinuxCalls.PollEntry { File = (int)file.DangerousGetHandle(), Events = LinuxCalls.Writable };
            _ = LinuxCalls.Poll(ref wait, count: 1, Timeout.Infinite);
        }
    }
}
