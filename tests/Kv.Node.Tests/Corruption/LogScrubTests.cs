using System.Text;
using Kv.Files;
using Kv.Files.Log;
using Kv.Testing;

namespace Kv.Node.Tests.Corruption;

/// <summary>Tests the pass that reads a WAL back while it is written.</summary>
public sealed class LogScrubTests : IDisposable
{
    private const string Directory = "/wal";
    private const int Entries = 100;

    private readonly SimulatedDisk _disk = new(new Random(1));
    private readonly LogWriter _log;

    public LogScrubTests()
    {
        _log = LogWriter.Create(_disk, Directory, new LogMetadata(1, 2), new LogOptions(SegmentBytes: 4096));
        Append(Entries);
    }

    public void Dispose()
    {
        _log.Dispose();
        _disk.Dispose();
    }

    [Fact]
    public void A_log_that_grows_and_is_purged_meanwhile_passes()
    {
        var scrub = new LogScrub(_disk, _log.SyncedEnd);
        long bytes = scrub.Step();
        _log.ReleaseTo(Entries / 2);
        Assert.InRange(_log.Purge(keep: 1), 2, 10);

        for (int steps = 0; !scrub.IsComplete; steps++)
        {
            Assert.InRange(steps, 0, 20);
            Append(30);
            bytes += scrub.Step();
        }

        Assert.InRange(bytes, Entries * 100, Entries * 300);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(Entries)]
    public void A_changed_record_is_found_in_any_segment(int index)
    {
        string path = Segments().Single(path => Read(path).Contains($"entry-{index:000}", StringComparison.Ordinal));
        DiskDamage.Replace(_disk, path, $"entry-{index:000}", "entry-999");

        Assert.StartsWith(path, Assert.Throws<CorruptDataException>(Scrub).Place, StringComparison.Ordinal);
    }

    [Fact]
    public void A_lost_end_of_a_segment_is_found()
    {
        using (IFile file = _disk.Open(Segments()[1], FileAccessMode.ReadWrite))
        {
            var reader = new SegmentReader(file);
            for (int records = 0; records < 6; records++)
                reader.Read(out _);
            file.SetLength(reader.End);
        }

        var damage = Assert.Throws<CorruptDataException>(Scrub);
        Assert.Contains("does not continue", damage.Finding, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, 0, true)]
    [InlineData(2, 0, true)]
    [InlineData(1, Entries, true)]
    [InlineData(0, Entries, false)]
    public void A_lost_segment_is_found_if_it_is_needed_or_leaves_a_gap(int number, ulong released, bool isDamage)
    {
        _log.ReleaseTo(released);
        _disk.DeleteFile(Segments()[number]);

        Assert.Equal(isDamage, Record.Exception(_log.RequireSegments) is CorruptDataException);
    }

    [Fact]
    public void An_emptied_first_segment_is_found()
    {
        _disk.Open(Segments()[0], FileAccessMode.Create).Dispose();

        Assert.Throws<CorruptDataException>(Scrub);
    }

    [Fact]
    public void One_failed_read_is_no_damage()
    {
        _disk.ChangeUncachedRead = (_, _) =>
        {
            _disk.ChangeUncachedRead = null;
            throw new IOException("input/output error", 5);
        };

        Assert.Null(Record.Exception(Scrub));
    }

    private string[] Segments() => [.. SegmentName.In(_disk, Directory).Select(name => $"{Directory}/{name}")];

    private string Read(string path)
    {
        using IFile file = _disk.Open(path, FileAccessMode.Read);
        byte[] bytes = new byte[file.Length];
        return Encoding.ASCII.GetString(bytes, 0, file.Read(0, bytes));
    }

    private void Append(int count)
    {
        for (int entry = 0; entry < count; entry++)
        {
            ulong index = _log.LastIndex + 1;
            _log.AppendEntry(0, term: 1, index, Encoding.ASCII.GetBytes($"entry-{index:000}".PadRight(150)));
            _log.Sync();
        }
    }

    private void Scrub()
    {
        var scrub = new LogScrub(_disk, _log.SyncedEnd);
        for (int steps = 0; !scrub.IsComplete; steps++, scrub.Step())
            Assert.InRange(steps, 0, 20);
    }
}
