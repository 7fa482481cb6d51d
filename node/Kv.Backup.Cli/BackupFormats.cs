using System.Buffers.Text;
using Kv.Backup.Cli.Age;
using Kv.Backup.Cli.Clouds;
using ZstdSharp;
using ZstdSharp.Unsafe;

namespace Kv.Backup.Cli;

/// <inheritdoc/>
public sealed class BackupFormats : IBackupFormats
{
    // Higher levels save little on etcd's pages, and would be slower than the upload.
    private const int CompressionLevel = 1;

    public IObjectStore OpenStore(string scheme, string bucket, StoreSettings settings) =>
        scheme == "gs" ? new GoogleStore(bucket, settings) : new AzureStore(bucket, settings);

    public Func<Stream, Stream> CreateEncoder(bool compresses, IReadOnlyList<string> recipients)
    {
        byte[][] keys = [.. recipients.Distinct().Select(AgeKeys.ParseRecipient)];
        if (keys.Length > 0)
            AgePayload.RequireCipher();
        return output =>
        {
            Stream target = keys.Length > 0 ? new AgeWriter(output, keys) : output;
            if (!compresses)
                return target;
            var compressor = new Compressor(CompressionLevel);
            compressor.SetParameter(ZSTD_cParameter.ZSTD_c_checksumFlag, 1);
            return new CompressionStream(target, compressor, preserveCompressor: false, leaveOpen: target == output);
        };
    }

    public async Task<Stream> DecryptAsync(
        Stream content, string name, string? identities, CancellationToken cancellationToken)
    {
        AgePayload.RequireCipher();
        return await AgeReader.OpenAsync(content, name, AgeKeys.ParseIdentities(identities), cancellationToken);
    }

    public Stream Decompress(Stream content, string name, byte[] start) =>
        new DecompressingReader(content, name, start);

    public IReadOnlyDictionary<string, string> Sign(byte[] message, string? identities) =>
        AgeKeys.ParseIdentities(identities).DistinctBy(AgeKeys.RecipientOf)
            .ToDictionary(AgeKeys.RecipientOf, key => Convert.ToBase64String(AgeSignature.Sign(key, message)));

    public bool Verify(byte[] message, string recipient, string signature) => Base64.IsValid(signature)
        && AgeSignature.Verify(AgeKeys.ParseRecipient(recipient), message, Convert.FromBase64String(signature));
}
