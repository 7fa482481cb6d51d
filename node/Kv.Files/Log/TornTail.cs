using System.Buffers.Binary;

namespace Kv.Files.Log;

/// <summary>Classifies the part of the last segment that follows the last readable record.</summary>
internal enum TailKind
{
    /// <summary>There is no more data.</summary>
    Clean,

    /// <summary>A write that a crash interrupted before its fsync. It was never acknowledged.</summary>
    Torn,

    /// <summary>Synced data was lost: records that were written after its fsync follow it.</summary>
    LostMiddle,

    /// <summary>The data is damaged in a way that a torn write cannot explain.</summary>
    Altered,
}

/// <summary>The classification of a tail, with its evidence. <paramref name="DataEnd"/> is the offset after the last
/// nonzero byte.</summary>
internal readonly record struct Tail(TailKind Kind, long DataEnd, int RecordsAfter, ulong LastIndexAfter);

/// <summary>Distinguishes a torn last write, which is erased, from corruption, which stops the node.
/// <code>
/// ... synced ... | last write, not synced      | zeros
///                ^ from here on, any sector may still hold its old contents: zeros
/// </code>
/// <para>A crash may persist any subset of the unsynced sectors, so valid records after a hole do not prove
/// corruption. A hole is corruption if a later record shows that it had been synced; see
/// <see cref="SyncEvidence"/>. kv-node writes such a record after each fsync and on a clean close, so only
/// damage in the last write before a crash can be mistaken for a torn write.</para>
/// <para>Sectors are written atomically, so a torn record must also have a zeroed sector. An invalid record
/// without one was corrupted later. etcd checks only for a zeroed sector and drops all that follows.</para></summary>
internal static class TornTail
{
    public const int SectorBytes = 512;

    private const int ChunkBytes = 64 * 1024;

    // A record may end in zeros, so this many bytes are read beyond the last nonzero byte.
    private const int ZerosMax = 4096;

    // type, checksum and the content's tag and length
    private const int RecordHeadMax = 20;

    public static Tail Judge(IFile file, long from, SyncEvidence evidence, ulong lastIndex)
    {
        long dataEnd = FindDataEnd(file, from);
        if (dataEnd == from && file.Length - from is 0 or >= Frame.HeaderBytes)
            return new Tail(TailKind.Clean, dataEnd, 0, 0);

        byte[] rest = new byte[Math.Min(dataEnd + ZerosMax, file.Length) - from];
        file.Read(from, rest);
        Tail found = ScanAfterHole(rest, from, evidence, lastIndex) with { DataEnd = dataEnd };
        if (found.Kind == TailKind.LostMiddle)
            return found;
        bool isTorn = LooksTorn(rest, from, file.Length);
        return found with { Kind = isTorn ? TailKind.Torn : TailKind.Altered };
    }

    /// <summary>Returns the offset after the last nonzero byte, searching from <paramref name="from"/>.</summary>
    public static long FindDataEnd(IFile file, long from)
    {
        // Most of a young segment is only allocated. Reading those zeros would be a fifth of a start's CPU time.
        long written = file.FindWrittenEnd();
        byte[] chunk = new byte[Math.Clamp(written - from, 1, ChunkBytes)];
        long end = from;
        for (long at = from; at < written; at += chunk.Length)
        {
            int count = file.Read(at, chunk);
            int last = chunk.AsSpan(0, count).LastIndexOfAnyExcept((byte)0);
            if (last >= 0)
                end = at + last + 1;
        }

        return end;
    }

    /// <summary>Scans for records after the hole, skipping any further holes.</summary>
    private static Tail ScanAfterHole(ReadOnlySpan<byte> rest, long from, SyncEvidence evidence, ulong lastIndex)
    {
        int records = 0;
        ulong lastAfter = 0;
        bool isLostMiddle = false;
        int at = Frame.Alignment;
        while (at < rest.Length)
        {
            if (!TryParseAt(rest, at, out Frame frame, out int end))
            {
                int zeros = rest[at..].IndexOfAnyExcept((byte)0);
                if (zeros < 0)
                    break;
                at += Math.Max(zeros / Frame.Alignment * Frame.Alignment, Frame.Alignment);
                continue;
            }

            evidence.OnRecord(frame.Type, from + at, from + end);
            isLostMiddle |= evidence.SyncedTo > from;
            if (frame.Type == RecordType.Entry && RecordContent.TryReadEntry(frame.Content, out LogEntry entry, out _))
            {
                // The hole held entries, and a non-entry record lies between them and this entry, so they had been
                // synced.
                isLostMiddle |= records > 0 && lastAfter == 0 && entry.Index > lastIndex + 1;
                lastAfter = entry.Index;
            }
            else if (frame.Type == RecordType.Snapshot && RecordContent.TryReadSnapshot(frame.Content,
                out LogSnapshot s))
            {
                lastIndex = Math.Max(lastIndex, s.Index); // later entries may follow the snapshot
            }

            records++;
            at = end;
        }

        return new Tail(isLostMiddle ? TailKind.LostMiddle : TailKind.Torn, 0, records, lastAfter);
    }

    /// <summary>Parses a frame without verifying its checksum, which depends on all earlier records. A false match is
    /// very unlikely, because the length, padding, type and content length must all agree.</summary>
    public static bool TryParseAt(ReadOnlySpan<byte> rest, int at, out Frame frame, out int end)
    {
        frame = default;
        end = 0;
        if (rest.Length - at < Frame.HeaderBytes || !Frame.TryDecodeLength(rest[at..], out long length)
            || length > rest.Length - at - Frame.HeaderBytes)
        {
            return false;
        }

        end = at + (int)Frame.SpanOf(length);
        return IsHeadRight(rest[(at + Frame.HeaderBytes)..], length)
            && Frame.TryParse(rest.Slice(at + Frame.HeaderBytes, (int)length), out frame)
            && (frame.Type != RecordType.Entry || RecordContent.TryReadEntry(frame.Content, out _, out _));
    }

    private static bool LooksTorn(ReadOnlySpan<byte> rest, long from, long fileLength)
    {
        if (fileLength - from < Frame.HeaderBytes)
            return true;

        Span<byte> header = stackalloc byte[Frame.HeaderBytes];
        rest[..Math.Min(rest.Length, header.Length)].CopyTo(header);
        if (BinaryPrimitives.ReadUInt64LittleEndian(header) == 0)
            return IsZero(rest, from, from, NextSector(from));
        if (!Frame.TryDecodeLength(header, out long length))
            return false;

        // Detect a corrupted length field by comparing it with the record's header, unless the header was lost:
        // with its sector, or because the file's new length did not reach the disk.
        ReadOnlySpan<byte> record = rest[Math.Min(Frame.HeaderBytes, rest.Length)..];
        long headStart = from + Frame.HeaderBytes;
        long nextSector = NextSector(headStart - 1);
        bool isHeadLost = nextSector < headStart + RecordHeadMax && IsZero(rest, from, nextSector,
            nextSector + SectorBytes);
        if (!isHeadLost && !EndsInHead(record) && !IsHeadRight(record, length))
            return false;

        long end = from + Frame.SpanOf(length);
        if (end > fileLength)
            return true;
        for (long sector = NextSector(from); sector < end; sector += SectorBytes)
        {
            if (IsZero(rest, from, sector, sector + SectorBytes))
                return true;
        }

        return false;
    }

    /// <summary>Whether the record's header is consistent with the given length.</summary>
    private static bool IsHeadRight(ReadOnlySpan<byte> record, long length)
    {
        const byte TypeTag = 0x08;
        const byte ChecksumTag = 0x10;
        const byte ContentTag = 0x1A;
        if (record.Length < 4 || record[0] != TypeTag || record[2] != ChecksumTag
            || record[1] is < (byte)RecordType.Metadata or > (byte)RecordType.Snapshot)
        {
            return false;
        }

        int at = 3;
        if (!TrySkipNumber(record, ref at, out _))
            return false;
        if (record[1] == (byte)RecordType.Checksum)
            return at == length;
        if (at >= record.Length || record[at] != ContentTag)
            return false;
        at++;
        return TrySkipNumber(record, ref at, out long contentLength) && at + contentLength == length;
    }

    /// <summary>Whether the bytes end before the record's header does.</summary>
    private static bool EndsInHead(ReadOnlySpan<byte> record)
    {
        int at = 3;
        if (!TrySkipNumber(record, ref at, out _))
            return at >= record.Length;
        if (record[1] == (byte)RecordType.Checksum)
            return false;
        at++;
        return !TrySkipNumber(record, ref at, out _) && at >= record.Length;
    }

    private static bool TrySkipNumber(ReadOnlySpan<byte> record, ref int at, out long number)
    {
        number = 0;
        for (int shift = 0; at < record.Length && shift < 56; shift += 7)
        {
            byte part = record[at++];
            number |= (long)(part & 0x7F) << shift;
            if (part < 0x80)
                return true;
        }

        return false;
    }

    private static long NextSector(long offset) => ((offset / SectorBytes) + 1) * SectorBytes;

    /// <summary>Whether the file holds only zeros from <paramref name="start"/> to <paramref name="end"/>.
    /// <paramref name="rest"/> is the file's content from <paramref name="restStart"/>; bytes beyond it count as zeros.
    /// </summary>
    private static bool IsZero(ReadOnlySpan<byte> rest, long restStart, long start, long end)
    {
        int first = (int)Math.Min(start - restStart, rest.Length);
        int last = (int)Math.Min(end - restStart, rest.Length);
        return !rest[first..last].ContainsAnyExcept((byte)0);
    }
}
