using System.Diagnostics;

namespace Kv.Backup;

/// <summary>Writes a large file slowly enough not to stall a member on the same disk. Otherwise the member's WAL sync
/// would wait for all the data buffered by the kernel and the disk's cache. The writer syncs after each small chunk,
/// then pauses for twice as long as the sync took.</summary>
/// <param name="file">An unbuffered stream.</param>
internal sealed class ThrottledFileWriter(FileStream file)
{
    // Larger chunks stall the member for longer; smaller ones make the whole write many times slower. See "What was
    // tried" in tests/Kv.Benchmarks/RESULTS.md.
    private const int PieceMinBytes = 128 << 10;

    // Chunks grow to this size on a disk where every sync is slow. Otherwise a large store would take hours.
    private const int PieceMaxBytes = 1 << 20;
    private static readonly TimeSpan LongSync = TimeSpan.FromMilliseconds(5); // for the smallest chunk

    // The timer resolution.
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(1);

    private long _settled = file.Position;
    private int _pieceBytes = PieceMinBytes;
    private TimeSpan _owed; // pause time not yet slept

    public async Task WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        await file.WriteAsync(bytes, cancellationToken);
        long written = file.Position;
        if (written - _settled < _pieceBytes)
            return;
        long began = Stopwatch.GetTimestamp();
        RandomAccess.FlushToDisk(file.SafeFileHandle);
        _settled = written;

        TimeSpan took = Stopwatch.GetElapsedTime(began);
        _pieceBytes = took > LongSync * (_pieceBytes / PieceMinBytes)
            ? Math.Min(2 * _pieceBytes, PieceMaxBytes)
            : Math.Max(_pieceBytes / 2, PieceMinBytes);
        _owed += 2 * took;
        if (_owed < PauseMin)
            return;
        await Task.Delay(_owed, cancellationToken);
        _owed = TimeSpan.Zero;
    }
}
