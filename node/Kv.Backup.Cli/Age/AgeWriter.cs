using System.Security.Cryptography;
using Kv.Primitives;

namespace Kv.Backup.Cli.Age;

/// <summary>Writes an age file. <see cref="DisposeAsync"/> writes the last chunk and leaves the output open.</summary>
internal sealed class AgeWriter : ForwardStream
{
    private readonly Stream _output;
    private readonly AgePayload _payload;
    private readonly byte[] _start;
    private readonly byte[] _chunk = new byte[AgePayload.ChunkBytes + AgePayload.TagBytes];
    private int _filled;
    private bool _isEnded;

    public AgeWriter(Stream output, IEnumerable<byte[]> recipients)
    {
        byte[] fileKey = RandomNumberGenerator.GetBytes(AgeHeader.FileKeyBytes);
        byte[] salt = RandomNumberGenerator.GetBytes(AgePayload.SaltBytes);
        _output = output;
        _payload = new AgePayload(fileKey, salt);
        _start = [.. AgeHeader.Write(fileKey, recipients), .. salt];
    }

    public override bool CanRead => false;

    public override bool CanWrite => true;

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (!buffer.IsEmpty)
        {
            // A full chunk waits for more data, because it could be the last one.
            if (_filled == AgePayload.ChunkBytes)
                await SendAsync(isLast: false, cancellationToken);
            int count = Math.Min(buffer.Length, AgePayload.ChunkBytes - _filled);
            buffer[..count].CopyTo(_chunk.AsMemory(_filled));
            _filled += count;
            buffer = buffer[count..];
        }
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override async ValueTask DisposeAsync()
    {
        await EndAsync();
        await base.DisposeAsync();
    }

    // The zstd stream disposes its output synchronously, even in its DisposeAsync.
    protected override void Dispose(bool disposing)
    {
        if (disposing)
            EndAsync().GetAwaiter().GetResult();
        base.Dispose(disposing);
    }

    private async Task EndAsync()
    {
        if (_isEnded)
            return;
        _isEnded = true;
        using (_payload)
            await SendAsync(isLast: true, CancellationToken.None);
    }

    private async Task SendAsync(bool isLast, CancellationToken cancellationToken)
    {
        if (_payload.Count == 0)
            await _output.WriteAsync(_start, cancellationToken);
        Memory<byte> chunk = _chunk.AsMemory(0, _filled + AgePayload.TagBytes);
        _payload.Seal(chunk.Span, isLast);
        _filled = 0;
        await _output.WriteAsync(chunk, cancellationToken);
    }
}
