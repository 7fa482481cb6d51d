using Kv.Primitives;
using ZstdSharp;

namespace Kv.Backup;

/// <summary>Decompresses a file, and names it if it is damaged.</summary>
internal sealed class ZstdReader(Stream content, string name) : ForwardStream
{
    private readonly DecompressionStream _plain = new(content, checkEndOfStream: true, leaveOpen: true);

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            return await _plain.ReadAsync(buffer, cancellationToken);
        }
        catch (Exception fault) when (fault is ZstdException or EndOfStreamException)
        {
            throw new IOException($"{name} is damaged or truncated: zstd reports '{fault.Message}'", fault);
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
}
