using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Kv.Primitives;

namespace Kv.Backup.Cli.Age;

/// <summary>The cipher for the data of an age file.
/// <code>
/// | header | salt, 16 | 64 KiB, tag | 64 KiB, tag | ... | up to 64 KiB, tag |
/// nonce of a chunk:  | its number, 11 bytes, big-endian | 1 for the last chunk, otherwise 0 |
/// </code>
/// Only the last chunk of an empty file is empty.</summary>
internal sealed class AgePayload(byte[] fileKey, byte[] salt) : IDisposable
{
    public const int SaltBytes = 16;
    public const int ChunkBytes = 64 << 10;
    public const int TagBytes = 16;

    private readonly ChaCha20Poly1305 _cipher = new(DeriveKey(fileKey, salt, "payload"));
    private readonly byte[] _nonce = new byte[12];

    /// <summary>The number of chunks that were sealed or opened.</summary>
    public long Count { get; private set; }

    /// <exception cref="CommandFailedException">OpenSSL refuses the cipher.</exception>
    public static void RequireCipher()
    {
        try
        {
            // IsSupported is true even in FIPS mode.
            using var cipher = new ChaCha20Poly1305(new byte[32]);
        }
        catch (Exception fault) when (fault is CryptographicException or PlatformNotSupportedException)
        {
            throw new CommandFailedException(
                "age encryption needs ChaCha20-Poly1305, which OpenSSL refuses in FIPS mode. Run the command without "
                + "FIPS mode, or store backups without recipients in a bucket that encrypts them");
        }
    }

    public static byte[] DeriveKey(byte[] secret, byte[] salt, string purpose) =>
        HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, 32, salt, Encoding.ASCII.GetBytes(purpose));

    /// <summary>Encrypts in place. The last bytes of the chunk are room for the tag.</summary>
    public void Seal(Span<byte> chunk, bool isLast)
    {
        _cipher.Encrypt(NonceOf(isLast), chunk[..^TagBytes], chunk[..^TagBytes], chunk[^TagBytes..]);
        Count++;
    }

    /// <summary>Decrypts in place. Returns false if the chunk is not authentic.</summary>
    public bool TryOpen(Span<byte> chunk, bool isLast)
    {
        if (chunk.Length < TagBytes || (chunk.Length == TagBytes && Count > 0))
            return false;
        try
        {
            _cipher.Decrypt(NonceOf(isLast), chunk[..^TagBytes], chunk[^TagBytes..], chunk[..^TagBytes]);
            Count++;
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }

    public void Dispose() => _cipher.Dispose();

    private byte[] NonceOf(bool isLast)
    {
        BinaryPrimitives.WriteInt64BigEndian(_nonce.AsSpan(3), Count);
        _nonce[^1] = isLast ? (byte)1 : (byte)0;
        return _nonce;
    }
}
