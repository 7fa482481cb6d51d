namespace Kv.Files.Log;

/// <summary>The end of a WAL, with the state needed to append to it.</summary>
/// <param name="Place">The end of the last record.</param>
/// <param name="Checksum">The running checksum at that position.</param>
/// <param name="SyncedTo">Data after this offset in the last segment may not be on disk yet.</param>
/// <param name="TornBytes">The size of the torn write that follows; 0 if there is none.</param>
internal readonly record struct LogEnd(LogPosition Place, uint Checksum, long SyncedTo, long TornBytes);

/// <summary>Reads all records of the segments and verifies that each continues the previous one. Throws
/// <see cref="CorruptDataException"/> at the first error, except for a torn write at the end of the last segment.
/// </summary>
internal sealed class LogScan(IReadOnlyList<IFile> segments, LogCollector collector, bool hasLaterSegments = false)
{
    private uint _checksum;

    /// <summary>The length that the writer gives a segment before it appends to it, or 0 if that is unknown.</summary>
    private long SegmentBytes { get; init; }

    /// <summary>Whether the last segment has had a torn write. etcd and earlier releases then truncated it.</summary>
    private bool WasRepaired { get; init; }

    /// <summary>Scans the segments up to the WAL's last one.</summary>
    public static LogEnd ToEnd(IDisk disk, IReadOnlyList<IFile> files, LogCollector collector, long segmentBytes)
    {
        bool wasRepaired = disk.FileExists(files[^1].Path + LogRecovery.BackupSuffix);
        return new LogScan(files, collector) { SegmentBytes = segmentBytes, WasRepaired = wasRepaired }.Run();
    }

    public LogEnd Run()
    {
        LogEnd end = default;
        for (int i = 0; i < segments.Count; i++)
        {
            try
            {
                end = ScanSegment(segments[i], isFirst: i == 0, isLast: i == segments.Count - 1 && !hasLaterSegments);
            }
            catch (IOException fault) when (LinuxCalls.IsBadSector(fault))
            {
                throw new CorruptDataException(DamagedPart.Segment, segments[i].Path, fault.Message)
                {
                    MayBeCached = true,
                };
            }
        }

        return end;
    }

    private LogEnd ScanSegment(IFile file, bool isFirst, bool isLast)
    {
        var reader = new SegmentReader(file);
        var evidence = new SyncEvidence();
        bool hasMetadata = false;
        while (true)
        {
            SegmentItem item = reader.Read(out Frame frame);
            var place = new LogPosition(file.Path, reader.Offset);
            string? fault = item switch
            {
                SegmentItem.Record => FindFault(frame, place, isFirst),
                SegmentItem.CutShort => "the file ends in the middle of a record",
                SegmentItem.Malformed => "the record is malformed",
                _ => null,
            };

            if (item == SegmentItem.Record && fault is null)
            {
                hasMetadata |= frame.Type == RecordType.Metadata;
                _checksum = frame.Checksum;
                evidence.OnRecord(frame.Type, reader.Offset, reader.End);
                collector.Add(frame, place);
                continue;
            }

            fault ??= "unexpected data after the end of the WAL";
            if (!hasMetadata)
                ThrowHeadless(place, item);
            Tail tail = TornTail.Judge(file, reader.Offset, evidence, collector.LastIndex);
            if (tail.Kind != TailKind.Clean && (tail.Kind != TailKind.Torn || !isLast))
                ThrowDamaged(place, fault, tail, isLast);
            if (isLast && evidence.IsFromKvNode && MayBeCut(file, item))
                RequireUncut(file, place);
            return new LogEnd(place, _checksum, evidence.SyncedTo, tail.DataEnd - reader.Offset);
        }
    }

    // etcd truncates the segment after its last record at each start, and may fail to allocate it again. A file system
    // that loses the end of a file loses whole sectors.
    private bool MayBeCut(IFile file, SegmentItem end) => end == SegmentItem.CutShort
        || (end == SegmentItem.EndOfFile && file.Length % TornTail.SectorBytes == 0 && !WasRepaired);

    // The records reach the end of the file. A crash explains that only if the last write made the file longer. etcd
    // shortens a segment when it repairs one, so the length of a segment that etcd wrote last proves nothing.
    private void RequireUncut(IFile file, LogPosition place)
    {
        if (file.Length >= SegmentBytes)
            return;
        CorruptDataException.Throw(
            DamagedPart.Segment,
            place.ToString(),
            $"the segment was cut from {SegmentBytes} to {file.Length} bytes, which a crash cannot cause; the last "
            + $"good entry is {collector.LastIndex}",
            Remedy.ReplaceMember);
    }

    private string? FindFault(in Frame frame, LogPosition place, bool isFirst)
    {
        bool isSeed = frame.Type == RecordType.Checksum;
        if (place.Offset == 0)
        {
            if (!isSeed)
                return "the segment does not begin with a checksum record";
            if (!isFirst && frame.Checksum != _checksum)
            {
                CorruptDataException.Throw(
                    DamagedPart.Segment,
                    place.ToString(),
                    "this segment does not continue the previous segment, which was truncated or replaced",
                    Remedy.ReplaceMember);
            }

            return null;
        }

        uint computed = Crc32C.Append(_checksum, frame.Content);
        return computed == frame.Checksum
            ? null
            : $"checksum mismatch: stored {frame.Checksum:x8}, computed {computed:x8}";
    }

    private static void ThrowHeadless(LogPosition place, SegmentItem item)
    {
        bool isEmpty = item is SegmentItem.EndOfFile or SegmentItem.Zero;
        CorruptDataException.Throw(
            DamagedPart.Segment,
            place.ToString(),
            (isEmpty ? "the WAL was emptied: " : "the start of the segment is damaged: ")
            + "the record that identifies the member is missing, which a crash cannot cause",
            Remedy.ReplaceMember);
    }

    private void ThrowDamaged(LogPosition place, string fault, Tail tail, bool isLast)
    {
        string after = tail.RecordsAfter == 0
            ? ""
            : $"; {tail.RecordsAfter} records follow"
                + (tail.LastIndexAfter > 0 ? $", up to entry {tail.LastIndexAfter}" : "");
        string why = (isLast, tail.Kind) switch
        {
            (false, _) => "later segments exist, so this record was damaged after it was synced to disk",
            (_, TailKind.LostMiddle) =>
                "later records show that this record was damaged after it was synced to disk",
            _ => "no sector is missing, so the record was altered on disk, not torn by a crash",
        };
        CorruptDataException.Throw(
            DamagedPart.Segment,
            place.ToString(),
            $"{fault}{after}; {why}; the last good entry is {collector.LastIndex}",
            Remedy.ReplaceMember);
    }
}
