using System.IO.Compression;
using Kv.Primitives;
using ZstdSharp;
using ZstdSharp.Unsafe;

namespace Kv.Backup.Cli;

/// <summary>Decompresses a zstd or gzip file. Errors about damage include the file's name.</summary>
internal sealed class DecompressingReader(Stream content, string name, bool isGzip) : ForwardStream
{
    // The largest window of zstd --long. The memory is allocated only if a file declares such a window.
    private const int WindowLogMax = 31;

    private readonly Stream _plain =
        isGzip ? new GZipStream(content, CompressionMode.Decompress, leaveOpen: true) : OpenZstd(content);

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            int count = await _plain.ReadAsync(buffer, cancellationToken);

            // The hash of the stored file is checked when its end is read, and gzip may stop before the end.
            if (count == 0 && !buffer.IsEmpty)
                await content.CopyToAsync(Stream.Null, cancellationToken);
            return count;
        }
        catch (Exception fault) when (fault is ZstdException or EndOfStreamException or InvalidDataException)
        {
            throw new IOException(
                $"{name} is damaged or truncated: {(isGzip ? "gzip" : "zstd")} reports '{fault.Message}'", fault);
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

    private static DecompressionStream OpenZstd(Stream content)
    {
        var plain = new DecompressionStream(content, checkEndOfStream: true, leaveOpen: true);
        plain.SetParameter(ZSTD_dParameter.ZSTD_d_windowLogMax, WindowLogMax);
        return plain;
    }
}
