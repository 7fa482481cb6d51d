using System.CommandLine;
using Kv.Backup;
using Kv.Files;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The flags for compressing and encrypting files, and for reading such files.</summary>
/// <param name="formats">Null in kv-node.</param>
internal sealed class EncodingOptions(IBackupFormats? formats)
{
    private const string IdentityVariable = "AGE_IDENTITY";

    public Option<bool> Compress { get; } = new("--compress") { Description = "compress with zstd" };

    public Option<string[]> Recipients { get; } = new("--recipient")
    {
        Description = "encrypt for this age public key; repeat the flag or separate keys with commas",
    };

    public Option<string?> Identity { get; } = new("--identity")
    {
        Description = $"age identity file for encrypted files (default: the text in {IdentityVariable})",
    };

    // An empty value stays, and is refused later. Dropping it would turn encryption off.
    public string[] ReadRecipients(ParseResult parsed) =>
        [.. (parsed.GetValue(Recipients) ?? []).SelectMany(each => FlagItems.Split(each).DefaultIfEmpty(""))];

    /// <returns>Null for plain files.</returns>
    public Func<Stream, Stream>? CreateEncoder(ParseResult parsed)
    {
        string[] recipients = ReadRecipients(parsed);
        if (!parsed.GetValue(Compress) && recipients.Length == 0)
            return null;
        return formats?.CreateEncoder(parsed.GetValue(Compress), recipients)
            ?? throw new BackupProgramNeededException("compression and encryption");
    }

    /// <returns>The text of the identity file; null if none was given.</returns>
    public string? ReadIdentities(ParseResult parsed) => parsed.GetValue(Identity) is { } path
        ? UserFile.ReadText(path)
        : Environment.GetEnvironmentVariable(IdentityVariable);

    public SnapshotDecoding CreateDecoding(ParseResult parsed) => new(formats, () => ReadIdentities(parsed));
}
