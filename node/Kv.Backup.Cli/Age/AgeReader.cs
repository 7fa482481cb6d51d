using Kv.Primitives;

namespace Kv.Backup.Cli.Age;

/// <summary>Decrypts an age file. It returns only authenticated bytes, and fails if the file is truncated.</summary>
internal sealed class AgeReader(Stream content, string name, AgePayload payload) : ForwardStream
{
    private const int SealedBytes = AgePayload.ChunkBytes + AgePayload.TagBytes;

    // One more byte shows whether a full chunk is the last one.
    private readonly byte[] _chunk = new byte[SealedBytes + 1];
    private Memory<byte> _plain;
    private bool _isEnded;

    public static async Task<AgeReader> OpenAsync(
        Stream content, string name, IReadOnlyList<byte[]> identities, CancellationToken cancellationToken)
    {
        byte[] fileKey = await AgeHeader.ReadAsync(content, name, identities, cancellationToken);

        // A truncated salt needs no check here: the first chunk is then missing, and reading it fails.
        byte[] salt = new byte[AgePayload.SaltBytes];
        await content.ReadAtLeastAsync(salt, salt.Length, throwOnEndOfStream: false, cancellationToken);
        return new AgeReader(content, name, new AgePayload(fileKey, salt));
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_plain.IsEmpty && !_isEnded)
            await ReadChunkAsync(cancellationToken);
        int count = Math.Min(buffer.Length, _plain.Length);
        _plain[..count].CopyTo(buffer);
        _plain = _plain[count..];
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) =>
        ReadAsync(buffer.AsMemory(offset, count)).AsTask().GetAwaiter().GetResult();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            payload.Dispose();
        base.Dispose(disposing);
    }

    private async Task ReadChunkAsync(CancellationToken cancellationToken)
    {
        int held = payload.Count > 0 ? 1 : 0;
        _chunk[0] = _chunk[SealedBytes];
        held += await content.ReadAtLeastAsync(
            _chunk.AsMemory(held), _chunk.Length - held, throwOnEndOfStream: false, cancellationToken);
        int length = Math.Min(held, SealedBytes);
        if (!payload.TryOpen(_chunk.AsSpan(0, length), isLast: held <= SealedBytes))
        {
            long good = payload.Count * AgePayload.ChunkBytes;
            throw new IOException($"{name} is damaged or truncated: decryption fails after {good} bytes");
        }

        _isEnded = held <= SealedBytes;
        _plain = _chunk.AsMemory(0, length - AgePayload.TagBytes);
    }
}
