using System.Security.Cryptography;
using Kv.Files;
using Kv.Files.Scan;
using Kv.Store;

namespace Kv.Backup;

/// <summary>Verifies the checksum and the pages of a snapshot while it is streamed, and computes its HashKV
/// hash.</summary>
internal sealed class SnapshotScan : IDisposable
{
    private const int HashBytes = 32;
    private const int SectorBytes = 512;

    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly byte[] _tail = new byte[SectorBytes]; // the bytes after the last whole sector
    private readonly ScanLog _log;
    private readonly PageScan _pages;
    private ScannedTree? _tree;
    private ScannedHistory? _history;

    public SnapshotScan(string scratchFolder, long memoryBytesMax)
    {
        string scratch = Path.Combine(scratchFolder, $"kv-snapshot-{RandomNumberGenerator.GetHexString(16)}");
        _log = new ScanLog(new RealDisk(), scratch, memoryBytesMax);
        _pages = new PageScan("the snapshot", _log, ScannedHistory.Digest);
    }

    public long Length { get; private set; }

    /// <exception cref="CorruptDataException">The meta pages or the free list are damaged.</exception>
    public void Append(ReadOnlySpan<byte> bytes)
    {
        _pages.Append(bytes);
        int held = (int)(Length % SectorBytes);
        Length += bytes.Length;
        int whole = bytes.Length - (int)(Length % SectorBytes);
        if (whole > 0)
        {
            _hash.AppendData(_tail, 0, held);
            _hash.AppendData(bytes[..whole]);
            bytes[whole..].CopyTo(_tail);
        }
        else
        {
            bytes.CopyTo(_tail.AsSpan(held));
        }
    }

    /// <exception cref="IOException">The checksum is missing or wrong.</exception>
    /// <exception cref="CorruptDataException">The pages are damaged.</exception>
    public void Finish()
    {
        if (Length % SectorBytes != HashBytes)
            throw new IOException($"the snapshot ({Length} bytes) does not end with a checksum");
        string expected = Convert.ToHexStringLower(_tail, 0, HashBytes);
        string computed = Convert.ToHexStringLower(_hash.GetHashAndReset());
        if (computed != expected)
            throw new IOException($"the snapshot was damaged in transit: expected sha256 {expected}, got {computed}");
        _tree = _pages.Finish();
    }

    /// <param name="revision">0 for the latest.</param>
    public KeyValueHash HashAt(long revision) => (_history ??= new ScannedHistory(_tree!)).HashAt(revision);

    /// <summary>The last entry of the log that the snapshot contains. Its parts are 0 if they are not recorded.
    /// </summary>
    public (ulong Index, ulong Term) ReadLastEntry() => ScannedHistory.ReadLastEntry(_tree!);

    public void Dispose()
    {
        _hash.Dispose();
        _log.Dispose();
    }
}
