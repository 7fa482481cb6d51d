using System.IO.Compression;
using Kv.Primitives;
using ZstdSharp;
using ZstdSharp.Unsafe;

namespace Kv.Backup.Cli;

/// <summary>Decompresses a zstd or gzip file. Errors about damage include the file's name.</summary>
internal sealed class DecompressingReader(Stream content, string name, byte[] start) : ForwardStream
{
    // The largest window of zstd --long. The memory is allocated only if a file declares such a window.
    private const int WindowLogMax = 31;
    private const byte Gzip = 0x1F;

    private readonly Stream _plain =
        start[0] == Gzip ? new GZipStream(content, CompressionMode.Decompress, leaveOpen: true) : OpenZstd(content);

    // A window takes memory only as it fills, so a small file may declare any.
    private long _bytesLeft = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes is var memory && WindowOf(start) > memory
        ? memory
        : long.MaxValue;

    private string Format => _plain is GZipStream ? "gzip" : "zstd";

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            int count = await _plain.ReadAsync(buffer, cancellationToken);
            _bytesLeft -= count;
            if (_bytesLeft < 0)
                throw new IOException($"the zstd window of {name} does not fit the memory limit; decompress it first");

            // The hash of the stored file is checked when its end is read, and gzip may stop before the end.
            if (count == 0 && !buffer.IsEmpty)
                await content.CopyToAsync(Stream.Null, cancellationToken);
            return count;
        }
        catch (Exception fault) when (fault is ZstdException or EndOfStreamException or InvalidDataException)
        {
            throw new IOException(
                $"{name} is damaged or truncated: {Format} reports '{fault.Message}'", fault);
        }
    }

    public override int Read(byte[] buffer, int offset, int count) =>
        ReadAsync(buffer.AsMemory(offset, count)).AsTask().GetAwaiter().GetResult();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            _plain.Dispose();
        base.Dispose(disposing);
    }

    // RFC 8878, section 3.1.1.1. A frame of a single segment has no such field, and its window is all of its content.
    private static long WindowOf(byte[] start) => start is not [0x28, _, _, _, byte flags, byte window] ? 0
        : (flags & 0x20) != 0 ? long.MaxValue
        : 1L << (10 + (window >> 3));

    private static DecompressionStream OpenZstd(Stream content)
    {
        var plain = new DecompressionStream(content, checkEndOfStream: true, leaveOpen: true);
        plain.SetParameter(ZSTD_dParameter.ZSTD_d_windowLogMax, WindowLogMax);
        return plain;
    }
}
