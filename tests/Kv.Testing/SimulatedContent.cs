using System.Runtime.InteropServices;
using Kv.Files;
using Microsoft.Win32.SafeHandles;

namespace Kv.Testing;

/// <summary>The contents of a simulated file. After a crash, each sector independently holds any version written since
/// the last sync, and the file has any length it had since then. The data is in an anonymous memory file, so it can be
/// memory-mapped like a real file.</summary>
internal sealed partial class SimulatedContent : IDisposable
{
    public const int SectorSize = 512;

    private readonly RealFile _memory = new("(memory)", CreateMemoryFile(), isWritable: true);

    // The versions of each unsynced sector, starting with the last durable one.
    private readonly Dictionary<long, List<byte[]>> _unsynced = [];

    // Sectors lost by a failed sync. The kernel marks them clean, so later syncs skip them.
    private readonly Dictionary<long, List<byte[]>> _dropped = [];
    private readonly List<long> _lengths = [0];

    /// <summary>Which open file holds the lock.</summary>
    public SimulatedFile? LockedBy { get; set; }

    public long Length => _memory.Length;

    /// <summary>The disk space that the file uses, assuming that it is not sparse.</summary>
    public long AllocatedBytes { get; private set; }

    public int Read(long offset, Span<byte> destination) => _memory.Read(offset, destination);

    public IFileView Map(long reservedBytes) => _memory.Map(reservedBytes);

    public void Write(long offset, ReadOnlySpan<byte> source)
    {
        long first = offset / SectorSize;
        long end = (offset + source.Length + SectorSize - 1) / SectorSize;

        // A system call for each sector would take a quarter of a simulation's time.
        byte[] all = new byte[(end - first) * SectorSize];
        byte[] Copy(long sector) => all.AsSpan((int)(sector - first) * SectorSize, SectorSize).ToArray();
        _memory.Read(first * SectorSize, all);
        for (long sector = first; sector < end; sector++)
            RememberOld(sector, Copy);
        _memory.Write(offset, source);
        source.CopyTo(all.AsSpan((int)(offset % SectorSize)));
        for (long sector = first; sector < end; sector++)
            _unsynced[sector].Add(Copy(sector));

        NoteLength();
        AllocatedBytes = Math.Max(AllocatedBytes, end * SectorSize);
    }

    public void SetLength(long length)
    {
        List<long> cut = [.. SectorsWithContent(from: length / SectorSize)];
        foreach (long sector in cut)
            RememberOld(sector, ReadSector);
        _memory.SetLength(length);
        foreach (long sector in cut)
            _unsynced[sector].Add(ReadSector(sector));

        NoteLength();
        AllocatedBytes = Math.Min(AllocatedBytes, length);
    }

    public void Preallocate(long length)
    {
        if (length > Length)
            SetLength(length);
        AllocatedBytes = Math.Max(AllocatedBytes, length);
    }

    public void Sync()
    {
        _unsynced.Clear();
        _lengths.Clear();
        _lengths.Add(Length);
    }

    public void FailSync()
    {
        foreach ((long sector, List<byte[]> versions) in _unsynced)
            _dropped[sector] = versions;
        _unsynced.Clear();
    }

    /// <summary>Reverts to a state that a power failure could leave. <paramref name="pick"/> gets the number of
    /// versions and returns the index of one.</summary>
    public void Crash(Func<int, int> pick)
    {
        long length = _lengths[pick(_lengths.Count)];
        foreach ((long sector, List<byte[]> versions) in _unsynced.Concat(_dropped).OrderBy(entry => entry.Key))
            _memory.Write(sector * SectorSize, versions[pick(versions.Count)]);
        _memory.SetLength(length);

        _dropped.Clear();
        Sync();
        LockedBy = null;
        AllocatedBytes = Math.Min(AllocatedBytes, length);
    }

    public void Dispose() => _memory.Dispose();

    private void RememberOld(long sector, Func<long, byte[]> read)
    {
        if (_unsynced.ContainsKey(sector))
            return;
        // A sector written again after a failed sync reaches the disk with the next one that succeeds.
        _unsynced[sector] = _dropped.Remove(sector, out List<byte[]>? versions) ? versions : [read(sector)];
    }

    private byte[] ReadSector(long sector)
    {
        byte[] bytes = new byte[SectorSize];
        _memory.Read(sector * SectorSize, bytes);
        return bytes;
    }

    private void NoteLength()
    {
        if (_lengths[^1] != Length)
            _lengths.Add(Length);
    }

    private IEnumerable<long> SectorsWithContent(long from)
    {
        byte[] chunk = new byte[128 * SectorSize];
        for (long at = from * SectorSize; at < Length; at += chunk.Length)
        {
            int count = _memory.Read(at, chunk);
            for (int start = 0; start < count; start += SectorSize)
            {
                if (chunk.AsSpan(start, Math.Min(SectorSize, count - start)).ContainsAnyExcept((byte)0))
                    yield return (at + start) / SectorSize;
            }
        }
    }

    private static SafeFileHandle CreateMemoryFile()
    {
        int descriptor = MemoryFileCreate("simulated", 1);
        return descriptor >= 0
            ? new SafeFileHandle(descriptor, ownsHandle: true)
            : throw new IOException("no memory file: " + Marshal.GetLastPInvokeErrorMessage());
    }

    [LibraryImport("libc", EntryPoint = "memfd_create", SetLastError = true,
        StringMarshalling = StringMarshalling.Utf8)]
    private static partial int MemoryFileCreate(string name, uint flags);
}
