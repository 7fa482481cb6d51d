using System.Runtime.CompilerServices;

namespace Kv.Snapshots;

/// <summary>Reads a timeline's segments in order, decodes them, and checks that each continues the previous one.
/// </summary>
internal sealed class SegmentChain(ArchiveFolder folder, SnapshotDecoding decoding)
{
    private const int AheadMax = 8;
    private const int AheadBytesMax = 16 << 20;

    /// <summary>Returns each segment with its plain entries as the payload.</summary>
    /// <exception cref="ArchiveDamagedException">A segment is missing, cut, altered or foreign.</exception>
    public async IAsyncEnumerable<SealedFile<SegmentHeader>> ReadAsync(
        BaseRecord start, long last, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Queue<Task<SealedFile<SegmentHeader>>> ahead = new();
        SealedFile<SegmentHeader>? previous = null;
        try
        {
            for (long next = start.Segment; next <= last || ahead.Count > 0;)
            {
                int bytes = Math.Max(1, previous?.Header.Bytes ?? AheadBytesMax);
                int most = Math.Clamp(AheadBytesMax / bytes, 2, AheadMax);
                while (next <= last && ahead.Count < most)
                    ahead.Enqueue(ReadAsync(start.Timeline, next++, stop.Token));
                SealedFile<SegmentHeader> segment = await ahead.Dequeue();
                RequireContinued(start, previous, segment);
                yield return previous = segment;
            }
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll((IEnumerable<Task>)ahead).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static void RequireContinued(
        BaseRecord start, SealedFile<SegmentHeader>? previous, SealedFile<SegmentHeader> segment)
    {
        SegmentHeader header = segment.Header;
        if (previous is null && header.First > start.Index + 1)
            throw new ArchiveDamagedException(segment.Url, $"does not continue the base {start.Name}");
        if (previous is not null && (header.Previous, header.First) != (previous.Sha256, previous.Header.Last + 1))
        {
            throw new ArchiveDamagedException(
                segment.Url, $"does not continue {previous.Url}, so one of the two was replaced");
        }
    }

    private async Task<SealedFile<SegmentHeader>> ReadAsync(string timeline, long sequence, CancellationToken token)
    {
        await Task.Yield(); // Checksums and decoding then run beside the replay.
        SealedFile<SegmentHeader> file = await folder.ReadSegmentAsync(timeline, sequence, token);
        if (!file.Header.IsEncoded)
            return file;
        if (file.Header.Bytes is < 0 or > (int)SealedFile.BytesMax)
            throw new ArchiveDamagedException(file.Url, "is altered: its header gives an impossible size");
        using var stored = new MemoryStream(file.Payload.Array!, file.Payload.Offset, file.Payload.Count);
        await using Stream plain = await decoding.OpenAsync(stored, file.Url, token);

        // One more byte makes the decoders read to their end, where they check it.
        byte[] entries = GC.AllocateUninitializedArray<byte>(file.Header.Bytes + 1);
        int length = await plain.ReadAtLeastAsync(entries, entries.Length, throwOnEndOfStream: false, token);
        return length == file.Header.Bytes
            ? file with { Payload = new ArraySegment<byte>(entries, 0, length) }
            : throw new ArchiveDamagedException(file.Url, "is altered: its entries do not have the size in its header");
    }
}
