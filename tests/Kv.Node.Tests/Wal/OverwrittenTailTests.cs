using Kv.Files;
using Kv.Files.Log;
using Kv.Testing;

namespace Kv.Node.Tests.Wal;

/// <summary>A former leader wrote entries 1 to 5 in term 1. Its log is read from a snapshot at index 3.</summary>
public sealed class OverwrittenTailTests : IDisposable
{
    private readonly RealDisk _disk = new();
    private readonly TempDirectory _folder = new();
    private readonly LogWriter _log;

    public OverwrittenTailTests()
    {
        _log = LogWriter.Create(_disk, _folder["wal"], new LogMetadata(1, 1), new LogOptions(SegmentBytes: 64 * 1024));
        Append(term: 1, 1, 2, 3, 4, 5);
    }

    [Fact]
    public void Entries_after_a_local_snapshot_are_kept() => Assert.Equal([4UL, 5], Read(Snapshot(term: 1)));

    [Fact]
    public void Entries_that_were_overwritten_from_below_the_snapshot_do_not_come_back()
    {
        Append(term: 2, 2, 3);

        Assert.Empty(Read(Snapshot(term: 2)));
    }

    [Fact]
    public void Entries_that_the_leaders_snapshot_replaced_do_not_come_back() => Assert.Empty(Read(Snapshot(term: 2)));

    [Fact]
    public void Entries_written_after_the_leaders_snapshot_stay()
    {
        LogSnapshot snapshot = Snapshot(term: 2);
        Append(term: 2, 4);

        Assert.Equal([4UL], Read(snapshot));
    }

    public void Dispose()
    {
        _log.Dispose();
        _folder.Dispose();
    }

    private void Append(ulong term, params ulong[] indexes)
    {
        foreach (ulong index in indexes)
            _log.AppendEntry(type: 0, term, index, []);
        _log.Sync();
    }

    private LogSnapshot Snapshot(ulong term)
    {
        var snapshot = new LogSnapshot(3, term, new LogConfState([1], [], [], [], false));
        _log.AppendSnapshot(snapshot);
        _log.AppendState(new LogState(term, Vote: 0, Commit: 3));
        _log.Sync();
        return snapshot;
    }

    private ulong[] Read(LogSnapshot from)
    {
        _log.Close();
        return [.. LogReader.Read(_disk, _folder["wal"], from).Entries.Select(entry => entry.Index)];
    }
}
