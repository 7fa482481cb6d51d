using System.Runtime.CompilerServices;

namespace Kv.Backup;

/// <summary>Reads a timeline's segments in order, decodes them, and checks that each continues the previous one.
/// A lost segment is passed over if the replay needs none of its entries.</summary>
internal sealed class SegmentChain(ArchiveFolder folder, SnapshotDecoding decoding)
{
    public const int SkippedMax = 16;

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
        (ArchiveDamagedException? lost, int skipped) = (null, 0);
        try
        {
            for (long next = start.Segment; next <= last || ahead.Count > 0;)
            {
                int bytes = Math.Max(1, previous?.Header.Bytes ?? AheadBytesMax);
                int most = Math.Clamp(AheadBytesMax / bytes, 2, AheadMax);
                while (next <= last && ahead.Count < most)
                    ahead.Enqueue(ReadOneAsync(start, next++, stop.Token));
                SealedFile<SegmentHeader> segment;
                try
                {
                    segment = await ahead.Dequeue();
                }
                catch (ArchiveDamagedException damage)
                {
                    lost ??= damage;
                    if (++skipped > SkippedMax)
                        break;
                    continue;
                }

                if (lost is null)
                    RequireContinued(start, previous, segment);
                else if (segment.Header.First > Math.Max(start.Index, previous?.Header.Last ?? 0) + 1)
                    break;
                (previous, lost, skipped) = (segment, null, 0);
                if (segment.Header.Last > start.Index)
                    yield return segment;
            }

            if (lost is not null)
                throw lost;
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

    private async Task<SealedFile<SegmentHeader>> ReadOneAsync(BaseRecord start, long sequence, CancellationToken token)
    {
        WorkWatch.Note(WorkUnit.Request);
        await Task.Yield(); // Checksums and decoding then run beside the replay.
        return await DecodeAsync(await folder.ReadSegmentAsync(start.Timeline, sequence, token), start.Index, token);
    }

    /// <param name="applied">The last entry that the store has.</param>
    public async Task<SealedFile<SegmentHeader>> DecodeAsync(
        SealedFile<SegmentHeader> file, ulong applied, CancellationToken token)
    {
        // Do not decode a segment that the base already covers: it may be encrypted for an earlier key.
        if (!file.Header.IsEncoded || file.Header.Last <= applied)
            return file;
        if (file.Header.Bytes is < 0 or > (int)SealedFile.BytesMax)
            throw new ArchiveDamagedException(file.Url, "is altered: its header gives an impossible size");
        using var stored = new MemoryStream(file.Payload.Array!, file.Payload.Offset, file.Payload.Count);
        await using Stream plain = await decoding.OpenAsync(stored, file.Url, token);

        // Asking for one extra byte makes the decoders read to the end of the stream, where they verify it.
        byte[] entries = GC.AllocateUninitializedArray<byte>(file.Header.Bytes + 1);
        int length = await plain.ReadAtLeastAsync(entries, entries.Length, throwOnEndOfStream: false, token);
        return length == file.Header.Bytes
            ? file with { Payload = new ArraySegment<byte>(entries, 0, length) }
            : throw new ArchiveDamagedException(file.Url, "is altered: its entries do not have the size in its header");
    }
}
