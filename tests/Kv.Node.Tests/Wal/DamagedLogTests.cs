using System.Text;
using Kv.Files;
using Kv.Files.Log;
using Kv.Testing;

namespace Kv.Node.Tests.Wal;

public sealed class DamagedLogTests : IDisposable
{
    private const string Folder = "/data/wal";
    private const string First = Folder + "/0000000000000000-0000000000000000.wal";

    private static readonly LogOptions Options = new(SegmentBytes: 4096);

    private readonly SimulatedDisk _disk = new(new Random(1));
    private readonly LogWriter _writer;

    public DamagedLogTests()
    {
        _disk.CreateDirectory("/data");
        _writer = LogWriter.Create(_disk, Folder, new LogMetadata(1, 2), Options);
    }

    public void Dispose()
    {
        _writer.Dispose();
        _disk.Dispose();
    }

    [Fact]
    public void No_entry_is_joined_to_one_that_a_lost_record_has_replaced()
    {
        foreach ((ulong term, ulong index) in new (ulong, ulong)[] { (2, 1), (2, 2), (3, 2), (3, 3) })
            _writer.AppendEntry(0, term, index, Encoding.ASCII.GetBytes($"entry {term}-{index}"));
        _writer.Close();
        DiskDamage.Replace(_disk, First, "entry 3-2", "entry ???");
        using var log = new DamagedLog(_disk, Folder, Options);

        Assert.Equal(2UL, Assert.Single(log.Read(index: 1, term: 2).Entries).Term);
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public void An_emptied_segment_is_dropped_only_if_the_database_covers_a_later_snapshot(ulong applied, bool drops)
    {
        for (ulong index = 1; index <= 3; index++)
        {
            _writer.AppendEntry(0, 1, index, new byte[3000]);
            _writer.AppendState(new LogState(Term: 1, Vote: 1, index));
            _writer.Sync();
        }

        _writer.AppendSnapshot(new LogSnapshot(3, 1, new LogConfState([1], [], [], [], false)));
        _writer.Close();
        _disk.Open(First, FileAccessMode.Create).Dispose();
        using var log = new DamagedLog(_disk, Folder, Options);

        Assert.Equal(drops, log.TryDropBefore(log.Read(applied, term: 1).Snapshot, applied));
        Assert.Equal(drops, Record.Exception(() => LogReader.Summarize(_disk, Folder)) is null);
    }

    [Fact]
    public void The_placeholder_of_an_unfinished_detach_is_no_damage_to_repair()
    {
        _writer.Close();
        _disk.Open(Folder + "/ffffffffffffffff-0000000000000000.wal", FileAccessMode.Create).Dispose();

        var refusal = Assert.Throws<CorruptDataException>(() => new DamagedLog(_disk, Folder, Options));

        Assert.Contains("data detach", refusal.Message, StringComparison.Ordinal);
    }
}
