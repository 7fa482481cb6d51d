using System.Buffers;
using System.IO.Pipelines;

namespace Kv.Snapshots;

/// <summary>Undoes the encryption and compression of a snapshot. It goes by the first bytes, not by the name. A plain
/// snapshot starts with zeros.</summary>
/// <param name="identities">Returns the text of the age identity file, or null if none was given.</param>
public sealed class SnapshotDecoding(IBackupFormats? formats, Func<string?> identities)
{
    public const int StartBytes = 4;

    public static bool IsEncoded(ReadOnlySpan<byte> start) => IsEncrypted(start) || IsCompressed(start);

    /// <summary>The result reads <paramref name="content"/> to its end, and does not own it.</summary>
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
                await formats.DecryptAsync(content, name, identities(), cancellationToken), cancellationToken);
        }

        return IsCompressed(start) ? formats.Decompress(content, name) : content;
    }

    private static bool IsEncrypted(ReadOnlySpan<byte> start) =>
        start.StartsWith("age-"u8) || start.StartsWith("----"u8);

    private static bool IsCompressed(ReadOnlySpan<byte> start) => start is [0x28, 0xB5, 0x2F, 0xFD, ..];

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
