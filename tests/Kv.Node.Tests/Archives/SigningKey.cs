using System.Security.Cryptography;
using System.Text;
using Kv.Backup;

namespace Kv.Node.Tests.Archives;

/// <summary>Makes an archive count as encrypted, so that its marks need signatures. The files themselves stay plain,
/// because only kv-backup has the code of age.</summary>
internal sealed class SigningKey : IBackupFormats
{
    private const string Recipient = "age1test";

    public static ArchiverOptions AddTo(ArchiverOptions options) =>
        options with { Recipients = Recipient, Formats = new SigningKey() };

    public IReadOnlyDictionary<string, string> Sign(byte[] message, string? identities) =>
        new Dictionary<string, string> { [Recipient] = SignatureOf(message, Recipient) };

    public bool Verify(byte[] message, string recipient, string signature) =>
        signature == SignatureOf(message, recipient);

    public IObjectStore OpenStore(string scheme, string bucket, StoreSettings settings) =>
        throw new NotSupportedException();

    public Func<Stream, Stream> CreateEncoder(bool compresses, IReadOnlyList<string> recipients) =>
        throw new NotSupportedException();

    public Task<Stream> DecryptAsync(
        Stream content, string name, string? identities, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Stream Decompress(Stream content, string name, byte[] start) => throw new NotSupportedException();

    private static string SignatureOf(byte[] message, string recipient) =>
        Convert.ToBase64String(HMACSHA256.HashData(Encoding.ASCII.GetBytes(recipient), message));
}
