using System.Buffers;
using System.IO.Pipelines;

namespace Kv.Backup;

/// <summary>Undoes the encryption and compression of a snapshot. It goes by the first bytes, not by the name. A plain
/// snapshot starts with zeros.</summary>
/// <param name="identities">Returns the text of the age identity file, or null if none was given.</param>
public sealed class SnapshotDecoding(IBackupFormats? formats, Func<string?> identities)
{
    public const int StartBytes = 6;

    // The file may be a pipe, which can be read only once.
    private readonly Lazy<string?> _identities = new(identities);

    public static bool IsEncoded(ReadOnlySpan<byte> start) => IsEncrypted(start) || IsCompressed(start);

    public static bool IsEncrypted(ReadOnlySpan<byte> start) =>
        start.StartsWith("age-"u8) || start.StartsWith("----"u8);

    /// <summary>Returns the decoded stream. It reads <paramref name="content"/> to the end, and does not dispose
    /// it.</summary>
    public async Task<Stream> OpenAsync(Stream content, string name, CancellationToken cancellationToken)
    {
        (content, byte[] start) = await PeekAsync(content, cancellationToken);
        if (!IsEncoded(start))
            return content;
        if (formats is null)
            throw new BackupProgramNeededException("an encrypted or compressed snapshot");
        if (IsEncrypted(start))
        {
            (content, start) = await PeekAsync(
                await formats.DecryptAsync(content, name, _identities.Value, cancellationToken), cancellationToken);
        }

        if (start is [0xFD, (byte)'7', (byte)'z', ..] or [(byte)'B', (byte)'Z', (byte)'h', ..])
            throw new IOException($"{name} is compressed with xz or bzip2; decompress it first");
        return IsCompressed(start) ? formats.Decompress(content, name, start) : content;
    }

    // The magic numbers of zstd, a skippable zstd frame (which pzstd writes first), gzip, xz and bzip2.
    private static bool IsCompressed(ReadOnlySpan<byte> start) =>
        start is [0x28, 0xB5, 0x2F, 0xFD, ..] or [>= 0x50 and <= 0x5F, 0x2A, 0x4D, 0x18, ..] or [0x1F, 0x8B, ..]
        || start is [0xFD, (byte)'7', (byte)'z', ..] || start.StartsWith("BZh"u8);

    private static async Task<(Stream Whole, byte[] Start)> PeekAsync(
        Stream content, CancellationToken cancellationToken)
    {
        var reader = PipeReader.Create(content, new StreamPipeReaderOptions(bufferSize: 256 << 10, leaveOpen: true));
        ReadOnlySequence<byte> read = (await reader.ReadAtLeastAsync(StartBytes, cancellationToken)).Buffer;
        byte[] start = read.Slice(0, Math.Min(read.Length, StartBytes)).ToArray();
        reader.AdvanceTo(read.Start);
        return (reader.AsStream(), start);
    }
}
