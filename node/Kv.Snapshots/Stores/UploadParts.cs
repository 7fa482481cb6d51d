using System.Buffers;
using System.Security.Cryptography;

namespace Kv.Snapshots;

/// <summary>Cuts content of unknown length into the parts of an upload. A part stays in memory until the next is read,
/// so that it can be sent again.</summary>
public sealed class UploadParts(Stream content) : IDisposable
{
    // S3 allows 10,000 parts. Doubling their size after every 2,000 raises the limit from 78 to 484 GiB.
    private const int PartsPerSize = 2000;

    private byte[] _buffer = [];
    private int _size;
    private int _length;

    /// <summary>The number of the current part, from 1.</summary>
    public int Number { get; private set; }

    /// <summary>Whether the content is known to end with the current part.</summary>
    public bool IsLast => _length < _size;

    public ReadOnlyMemory<byte> Bytes => _buffer.AsMemory(0, _length);

    /// <summary>The first part may be empty. Returns false if there is no further part.</summary>
    public async Task<bool> MoveNextAsync(CancellationToken cancellationToken)
    {
        if (IsLast)
            return false;
        if (Number % PartsPerSize == 0)
        {
            Dispose();
            _size = StoreSettings.PartBytes << (Number / PartsPerSize);
            _buffer = ArrayPool<byte>.Shared.Rent(_size);
        }

        _length = await content.ReadAtLeastAsync(
            _buffer.AsMemory(0, _size), _size, throwOnEndOfStream: false, cancellationToken);
        return ++Number == 1 || _length > 0;
    }

    public MemoryStream Open() => new(_buffer, 0, _length, writable: false);

    // The services use MD5 to detect transfer errors. A bucket with Object Lock requires it.
#pragma warning disable CA5351
    public byte[] ComputeMd5() => MD5.HashData(Bytes.Span);
#pragma warning restore CA5351

    public void Dispose()
    {
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
    }
}
