namespace Kv.Backup;

/// <summary>The clouds and file formats that only kv-backup contains, so that the server stays small.</summary>
public interface IBackupFormats
{
    /// <param name="scheme"><c>gs</c> or <c>azblob</c>.</param>
    IObjectStore OpenStore(string scheme, string bucket, StoreSettings settings);

    /// <summary>Checks the options, and returns a function that wraps an output. Disposing the wrapper completes the
    /// file and leaves the output open.</summary>
    Func<Stream, Stream> CreateEncoder(bool compresses, IReadOnlyList<string> recipients);

    /// <summary>Decrypts an age file. Damage is reported as an <see cref="IOException"/> with the file's name.
    /// </summary>
    /// <param name="identities">The text of an identity file; null if none was given.</param>
    Task<Stream> DecryptAsync(Stream content, string name, string? identities, CancellationToken cancellationToken);

    /// <param name="start">The first bytes of the content, which tell its format.</param>
    Stream Decompress(Stream content, string name, byte[] start);

    /// <summary>Signs a message with each key of an identity file.</summary>
    /// <returns>The signatures by recipient, which is in lower case.</returns>
    IReadOnlyDictionary<string, string> Sign(byte[] message, string? identities);

    /// <summary>Whether the private key of <paramref name="recipient"/> has made the signature.</summary>
    bool Verify(byte[] message, string recipient, string signature);
}
