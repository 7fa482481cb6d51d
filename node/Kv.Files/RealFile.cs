using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Kv.Files;

/// <summary>A file on the real disk. A failed write or fsync must not be retried: the kernel may have dropped the dirty
/// pages, so a later success is meaningless.</summary>
internal sealed class RealFile(
    string path, SafeFileHandle handle, bool isWritable, bool skipsSyncs = false, DiskCalls? calls = null) : IFile
{
    private bool _isLocked;
    private UncachedReader? _uncached;

    public string Path => path;

    public long Length => RandomAccess.GetLength(handle);

    public bool IsAtPath => Descriptors.IsAtPath(handle, path);

    public bool HasOnlyCachedReads { get; private set; }

    public long FindWrittenEnd()
    {
        FollowUps.RequireMayBlock();
        for (long end = 0; ;)
        {
            long data = LinuxCalls.Seek(handle, end, LinuxCalls.SeekData);
            if (data < 0)
                return Marshal.GetLastPInvokeError() == LinuxCalls.NoFurtherData ? end : Length;
            end = LinuxCalls.Seek(handle, data, LinuxCalls.SeekHole);
            if (end <= data)
                return Length;
        }
    }

    public int Read(long offset, Span<byte> destination)
    {
        FollowUps.RequireMayBlock();
        int done = 0;
        while (done < destination.Length)
        {
            ref byte rest = ref MemoryMarshal.GetReference(destination[done..]);
            nint count = LinuxCalls.Read(handle, ref rest, (nuint)(destination.Length - done), offset + done);
            if (count == 0)
                break;
            if (count > 0)
                done += (int)count;
            else
                ThrowUnlessInterrupted("read");
        }

        return done;
    }

    public int ReadUncached(long offset, Span<byte> destination)
    {
        FollowUps.RequireMayBlock();
        _uncached ??= UncachedReader.TryOpen(handle, path);
        int? count = _uncached?.Read(offset, destination);
        HasOnlyCachedReads |= count is null;
        return count ?? Read(offset, destination);
    }

    public void Write(long offset, ReadOnlySpan<byte> source)
    {
        using DiskCall? call = Begin("write");
        int done = 0;
        while (done < source.Length)
        {
            ref readonly byte rest = ref MemoryMarshal.GetReference(source[done..]);
            nint count = LinuxCalls.Write(handle, in rest, (nuint)(source.Length - done), offset + done);
            if (count >= 0)
                done += (int)count;
            else
                ThrowUnlessInterrupted("write");
        }
    }

    public void SetLength(long length)
    {
        using DiskCall? call = Begin("resize");
        while (LinuxCalls.SetLength(handle, length) != 0)
            ThrowUnlessInterrupted("set length of");
    }

    public void Preallocate(long length)
    {
        using DiskCall? call = Begin("allocate");
        while (LinuxCalls.Allocate(handle, mode: 0, offset: 0, length) != 0)
        {
            // Some network file systems cannot preallocate. There, a full disk shows up as a failed write.
            if (Marshal.GetLastPInvokeError() == LinuxCalls.NotSupported)
            {
                SetLength(Math.Max(length, Length));
                return;
            }

            ThrowUnlessInterrupted("allocate space for");
        }
    }

    public void Sync()
    {
        using DiskCall? call = Begin(DiskCalls.Sync);
        while (!skipsSyncs && LinuxCalls.SyncContent(handle) != 0)
            ThrowUnlessInterrupted("sync");
    }

    /// <summary>Takes two locks, which are independent on Linux. bbolt and its tools use flock on the database file;
    /// etcd uses open file description (OFD) locks on WAL segments.</summary>
    public bool TryLock()
    {
        while (LinuxCalls.Lock(handle, LinuxCalls.LockExclusive | LinuxCalls.LockNonBlocking) != 0)
        {
            if (Marshal.GetLastPInvokeError() == LinuxCalls.WouldBlock)
                return false;
            ThrowUnlessInterrupted("lock");
        }

        // An OFD write lock requires a file that is open for writing.
        var whole = new LinuxCalls.RangeLock { Kind = LinuxCalls.WriteLock };
        while (isWritable && LinuxCalls.LockRange(handle, LinuxCalls.SetOpenFileLock, in whole) != 0)
        {
            if (Marshal.GetLastPInvokeError() is LinuxCalls.WouldBlock or LinuxCalls.NoAccess)
                return false;
            ThrowUnlessInterrupted("lock");
        }

        _isLocked = true;
        return true;
    }

    public IFileView Map(long reservedBytes)
    {
        const int Flags = LinuxCalls.MapShared | LinuxCalls.MapNoReserve;
        nint start = LinuxCalls.Map(0, (nuint)reservedBytes, LinuxCalls.ProtectRead, Flags, handle, at: 0);
        if (start == LinuxCalls.MapFailed)
            throw LinuxCalls.Failure("map", path);
        return new RealFileView(start, reservedBytes);
    }

    public void Dispose()
    {
        calls?.Dispose();
        if (_isLocked)
            Unlock();
        _uncached?.Dispose();
        handle.Dispose();
    }

    private DiskCall? Begin(string name)
    {
        FollowUps.RequireMayBlock();
        return calls?.Begin(name);
    }

    // Unlock explicitly. If another thread is starting a process, the child holds copies of all descriptors until exec,
    // so closing alone would not release the locks.
    private void Unlock()
    {
        _isLocked = false;
        var whole = new LinuxCalls.RangeLock { Kind = LinuxCalls.NoLock };
        while (LinuxCalls.Lock(handle, LinuxCalls.LockRelease) != 0)
            ThrowUnlessInterrupted("unlock");
        while (isWritable && LinuxCalls.LockRange(handle, LinuxCalls.SetOpenFileLock, in whole) != 0)
            ThrowUnlessInterrupted("unlock");
    }

    private void ThrowUnlessInterrupted(string action)
    {
        int error = Marshal.GetLastPInvokeError();
        if (error != LinuxCalls.Interrupted)
            throw LinuxCalls.Failure(action, path, error);
    }
}
