using System.Buffers;
using System.Security.Cryptography;

namespace Kv.Backup;

/// <summary>Content that can estimate its total size once its first bytes have been read.</summary>
public interface ISizedContent
{
    long ExpectedBytes { get; }
}

/// <summary>Cuts content into the parts of an upload. All but the last have one size, which Cloudflare R2 requires, and
/// they are fewer than Scaleway's limit of 1,000. A part stays in memory until the next is read, so that it can be sent
/// again.</summary>
public sealed class UploadParts(Stream content) : IDisposable
{
    // Below the limit of 1,000 parts, to leave room for the overhead of encryption.
    private const int PartsPlanned = 990;

    private readonly byte[] _rented = ArrayPool<byte>.Shared.Rent(StoreSettings.PartBytes);
    private byte[]? _larger;
    private int _length;

    /// <summary>The number of the current part, from 1.</summary>
    public int Number { get; private set; }

    /// <summary>Whether the content is known to end with the current part.</summary>
    public bool IsLast => Number > 0 && _length < Buffer.Length;

    public ReadOnlyMemory<byte> Bytes => Buffer[.._length];

    private Memory<byte> Buffer => _larger ?? _rented.AsMemory(0, StoreSettings.PartBytes);

    /// <summary>Returns the part size for content of this size. It is in whole MiB, because Google accepts only
    /// multiples of 256 KiB.</summary>
    public static int SizeFor(long bytes) =>
        (int)Math.Clamp((((bytes / PartsPlanned) >> 20) + 1) << 20, StoreSettings.PartBytes, 1 << 30);

    /// <summary>The first part may be empty. Returns false if there is no further part.</summary>
    public async Task<bool> MoveNextAsync(CancellationToken cancellationToken)
    {
        if (IsLast)
            return false;
        _length = await FillAsync(Buffer, cancellationToken);
        if (++Number == 1 && !IsLast
            && SizeFor((content as ISizedContent)?.ExpectedBytes ?? 0) is var size && size > _length)
        {
            _larger = GC.AllocateUninitializedArray<byte>(size);
            _rented.AsSpan(0, _length).CopyTo(_larger);
            _length += await FillAsync(Buffer[_length..], cancellationToken);
        }

        return Number == 1 || _length > 0;
    }

    public MemoryStream Open() => new(_larger ?? _rented, 0, _length, writable: false);

    // The services use MD5 to detect transfer errors. A bucket with Object Lock requires it.
#pragma warning disable CA5351
    public byte[] ComputeMd5() => MD5.HashData(Bytes.Span);
#pragma warning restore CA5351

    public void Dispose() => ArrayPool<byte>.Shared.Return(_rented);

    private ValueTask<int> FillAsync(Memory<byte> space, CancellationToken cancellationToken) =>
        content.ReadAtLeastAsync(space, space.Length, throwOnEndOfStream: false, cancellationToken);
}
