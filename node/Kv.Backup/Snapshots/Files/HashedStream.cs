using System.Security.Cryptography;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Computes the SHA-256 of the bytes read from a stream, which the caller owns.</summary>
/// <param name="atEnd">Gets the hash in lower-case hex and the length. The reader sees the end only after this has
/// succeeded.</param>
internal sealed class HashedStream(Stream content, Func<string, long, Task> atEnd) : ForwardStream, ISizedContent
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private long _length;
    private Task? _ending;

    public Func<long>? Expected { get; init; }

    public long ExpectedBytes => Expected?.Invoke() ?? 0;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (buffer.IsEmpty)
            return 0;
        int count = _ending is null ? await content.ReadAsync(buffer, cancellationToken) : 0;
        _hash.AppendData(buffer.Span[..count]);
        _length += count;
        WorkWatch.Note(WorkUnit.TransferredByte, count);
        if (count == 0)
            await (_ending ??= EndAsync());
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) =>
        ReadAsync(buffer.AsMemory(offset, count)).AsTask().GetAwaiter().GetResult();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            _hash.Dispose();
        base.Dispose(disposing);
    }

    private async Task EndAsync() => await atEnd(Convert.ToHexStringLower(_hash.GetHashAndReset()), _length);
}
