using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;

namespace Kv;

/// <summary>Encrypts the output of a Job for the kubectl plugin that has started it. The output has keys and values,
/// and passes through the pod's log, which viewers of the namespace and log collectors can read. Thread-safe.</summary>
/// <remarks>Each block of text is compressed, and becomes one line that can be decrypted alone: the marker, and in
/// base64 a new P-256 public key, the tag and the cipher text. The AES-GCM key is used once, so its nonce is zero.
/// </remarks>
public sealed class EncryptedLog : TextWriter
{
    /// <summary>The flag of kv-backup that takes the reader's public key. An earlier release rejects the flag, and so
    /// prints no data.</summary>
    public const string Flag = "--encrypt-output-for";

    private const string Marker = "encrypted:";
    private const int BlockLength = 1 << 16;
    private const int NonceBytes = 12;
    private const int TagBytes = 16;

    private readonly TextWriter _output;
    private readonly ECDiffieHellman _reader = ECDiffieHellman.Create();
    private readonly StringBuilder _block = new();
    private readonly Lock _lock = new();

    /// <param name="publicKey">The result of <see cref="PublicKeyOf"/>.</param>
    /// <exception cref="FormatException">The key is not in base64.</exception>
    /// <exception cref="CryptographicException">The key is not a public key.</exception>
    public EncryptedLog(TextWriter output, string publicKey)
    {
        _output = output;
        _reader.ImportSubjectPublicKeyInfo(Convert.FromBase64String(publicKey), out _);
    }

    public override Encoding Encoding => Encoding.UTF8;

    public static ECDiffieHellman CreateKey() => ECDiffieHellman.Create(ECCurve.NamedCurves.nistP256);

    public static string PublicKeyOf(ECDiffieHellman key) => Convert.ToBase64String(key.ExportSubjectPublicKeyInfo());

    /// <summary>Decrypts a log. Lines that are not encrypted, such as the runtime's report of a crash, are kept.
    /// </summary>
    public static string Decrypt(string log, ECDiffieHellman key) => string.Concat(
        log.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line =>
            line.StartsWith(Marker, StringComparison.Ordinal) ? DecryptLine(line[Marker.Length..], key) : $"{line}\n"));

    /// <summary>Returns the text as one encrypted line, without a line break.</summary>
    public string Encrypt(string text)
    {
        using var packed = new MemoryStream();
        using (var writer = new StreamWriter(new DeflateStream(packed, CompressionLevel.Optimal, leaveOpen: true)))
            writer.Write(text);
        using ECDiffieHellman sender = CreateKey();
        using AesGcm cipher = CipherOf(sender, _reader);
        (byte[] content, byte[] tag) = (packed.ToArray(), new byte[TagBytes]);
        cipher.Encrypt(new byte[NonceBytes], content, content, tag);
        return Marker + Convert.ToBase64String([.. sender.ExportSubjectPublicKeyInfo(), .. tag, .. content]);
    }

    public override void Write(char value)
    {
        lock (_lock)
        {
            _block.Append(value);
            if (_block.Length >= BlockLength && !char.IsHighSurrogate(value))
                Flush();
        }
    }

    public override void Flush()
    {
        lock (_lock)
        {
            if (_block.Length > 0)
                _output.WriteLine(Encrypt(_block.ToString()));
            _block.Clear();
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            Flush();
            _reader.Dispose();
        }

        base.Dispose(disposing);
    }

    private static string DecryptLine(string line, ECDiffieHellman key)
    {
        try
        {
            byte[] bytes = Convert.FromBase64String(line);
            using var sender = ECDiffieHellman.Create();
            sender.ImportSubjectPublicKeyInfo(bytes, out int keyBytes);
            using AesGcm cipher = CipherOf(key, sender);
            byte[] content = bytes[(keyBytes + TagBytes)..];
            cipher.Decrypt(new byte[NonceBytes], content, bytes.AsSpan(keyBytes, TagBytes), content);
            using var reader =
                new StreamReader(new DeflateStream(new MemoryStream(content), CompressionMode.Decompress));
            return reader.ReadToEnd();
        }
        catch (Exception fault) when (fault is FormatException or CryptographicException or ArgumentException)
        {
            // The kubelet cuts a line when it rotates a log, or when a termination message is too long.
            return "\nError: a part of the Job's output is cut off or damaged\n";
        }
    }

    private static AesGcm CipherOf(ECDiffieHellman own, ECDiffieHellman other)
    {
        using ECDiffieHellmanPublicKey theirs = other.PublicKey;
        return new AesGcm(own.DeriveKeyFromHash(theirs, HashAlgorithmName.SHA256), TagBytes);
    }
}
