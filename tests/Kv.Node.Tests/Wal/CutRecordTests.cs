using Kv.Files;
using Kv.Files.Log;
using Kv.Testing;

namespace Kv.Node.Tests.Wal;

/// <summary>A write that extends a segment may reach the disk without the file's new length. The file then ends in the
/// middle of a record, at any of its bytes. No crash makes a segment shorter than it was made.</summary>
public sealed class CutRecordTests
{
    private const string Wal = "/data/wal";
    private const string Segment = Wal + "/0000000000000000-0000000000000000.wal";

    private static readonly LogOptions Options = new(SegmentBytes: 4096);

    [Fact]
    public void A_write_that_extends_the_segment_may_end_at_any_byte()
    {
        for (int kept = 1; kept < 240; kept++)
        {
            using var disk = new SimulatedDisk(new Random(1));
            disk.CreateDirectory("/data");
            var full = new LogOptions(SegmentBytes: CutUnsyncedWrite(disk, kept));

            LogContents contents = LogWriter.Open(disk, Wal, default, full, out LogWriter writer);
            using (writer)
            {
                Assert.Equal("synced"u8, contents.Entries[0].Data.Span);
                writer.AppendEntry(0, term: 1, writer.LastIndex + 1, "later"u8);
                writer.Sync();
            }

            Assert.Equal("later"u8, LogReader.Read(disk, Wal, default).Entries[^1].Data.Span);
        }
    }

    [Fact]
    public void A_segment_that_is_cut_within_a_record_is_damaged()
    {
        int[] betweenRecords = [0, 16, 48];
        foreach (int kept in Enumerable.Range(0, 240).Except(betweenRecords))
        {
            using var disk = new SimulatedDisk(new Random(1));
            disk.CreateDirectory("/data");
            CutUnsyncedWrite(disk, kept);

            var damage = Assert.Throws<CorruptDataException>(() => LogWriter.Open(disk, Wal, default, Options, out _));

            Assert.Contains("was cut from 4096", damage.Finding, StringComparison.Ordinal);
            using var log = new DamagedLog(disk, Wal, Options);
            Assert.False(log.Read(index: 1, term: 1).IsWhole);
        }
    }

    [Fact]
    public void A_segment_that_has_lost_only_zeros_is_sound()
    {
        using var disk = new SimulatedDisk(new Random(1));
        disk.CreateDirectory("/data");
        CutUnsyncedWrite(disk, kept: 1000);

        Assert.Equal(3UL, LogReader.Read(disk, Wal, default, Options).LastIndex);
    }

    [Fact]
    public void A_segment_that_a_failed_start_of_etcd_has_truncated_is_sound()
    {
        using var disk = new SimulatedDisk(new Random(1));
        disk.CreateDirectory("/data");
        CutUnsyncedWrite(disk, kept: 0);

        Assert.Equal(1UL, LogReader.Read(disk, Wal, default, Options).LastIndex);
    }

    [Fact]
    public void A_segment_that_is_cut_between_records_and_at_a_sector_is_damaged_unless_etcd_has_repaired_it()
    {
        using var disk = new SimulatedDisk(new Random(1));
        disk.CreateDirectory("/data");
        ulong last = CutAfterRecordAtSector(disk);

        Assert.Throws<CorruptDataException>(() => LogReader.Read(disk, Wal, default, Options));
        disk.Open(Segment + ".broken", FileAccessMode.Create).Dispose();
        Assert.Equal(last, LogReader.Read(disk, Wal, default, Options).LastIndex);
    }

    // Returns the last entry's index. Entries are appended until one ends with a sector.
    private static ulong CutAfterRecordAtSector(SimulatedDisk disk)
    {
        using var writer = LogWriter.Create(disk, Wal, new LogMetadata(NodeId: 1, ClusterId: 2), Options);
        using IFile file = disk.Open(Segment, FileAccessMode.ReadWrite);
        do
        {
            writer.AppendEntry(0, term: 1, writer.LastIndex + 1, [.. Enumerable.Repeat((byte)7, 9)]);
            writer.Sync();
        }
        while (writer.SyncedEnd.Offset % TornTail.SectorBytes != 0 && writer.LastIndex < 70);
        file.SetLength(writer.SyncedEnd.Offset);
        return writer.LastIndex;
    }

    // Returns the length of the synced part.
    private static long CutUnsyncedWrite(SimulatedDisk disk, int kept)
    {
        using var writer = LogWriter.Create(disk, Wal, new LogMetadata(NodeId: 1, ClusterId: 2), Options);
        using IFile file = disk.Open(Segment, FileAccessMode.ReadWrite);
        writer.AppendEntry(0, term: 1, index: 1, "synced"u8);
        writer.AppendState(new LogState(Term: 1, Vote: 1, Commit: 1));
        writer.Sync();
        long synced = (TornTail.FindDataEnd(file, 0) + Frame.Alignment - 1) / Frame.Alignment * Frame.Alignment;
        writer.AppendEntry(0, term: 1, index: 2, "short"u8);
        writer.AppendEntry(0, term: 1, index: 3, [.. Enumerable.Repeat((byte)7, 200)]);
        writer.Flush();
        file.SetLength(synced + kept);
        return synced;
    }
}
