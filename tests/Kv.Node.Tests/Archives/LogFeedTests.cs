using System.Text;
using Kv.Files.Log;
using Kv.Node.Tests.Replication;
using Kv.Raft;
using Kv.Replication;
using Kv.Testing;

namespace Kv.Node.Tests.Archives;

/// <summary>Tests what a member reads and sends for an archiver.</summary>
public sealed class LogFeedTests
{
    [Fact]
    public void A_login_is_sent_without_its_token()
    {
        using var cluster = new ArchivedCluster(founders: 1);
        ulong first = cluster.Leader!.View.Applied + 1;
        cluster.Propose(
            new() { Authenticate = new() { Name = "alice", Password = "hunter2", SimpleToken = "Letters" } });

        var cursor = new LogFeedCursor(cluster.Stepped.Disk(1), SteppedMember.Files, first, new TimeMarks());
        string sent = Encoding.Latin1.GetString(
            cursor.Read(new EntryId(cluster.Leader.Store.Backend.Term, first)).Entries.Span);

        Assert.Contains("alice", sent, StringComparison.Ordinal);
        Assert.DoesNotMatch("hunter2|Letters", sent);
    }

    /// <summary>The first entries of an earlier term must not wait for a search through all the log after them. A
    /// late file cannot be opened here, so such a search would fail.</summary>
    [Fact]
    public void A_backlog_of_an_earlier_term_is_sent_as_it_is_read()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using (var log = LogWriter.Create(disk, "/wal", new LogMetadata(1, 1), SteppedMember.LogOptions))
        {
            for (ulong index = 1; index <= 40; index++)
            {
                log.AppendEntry(0, term: index < 40 ? 1UL : 2, index, new byte[70_000]);
                log.AppendState(new LogState(2, 1, index));
                log.Sync();
            }
        }

        string late = disk.List("/wal").Where(name => name.EndsWith(".wal", StringComparison.Ordinal))
            .Order().ElementAt(30);
        disk.DeleteFile($"/wal/{late}");
        disk.CreateDirectory($"/wal/{late}");
        var tail = new LogTail(disk, "/wal", first: 1);

        Assert.True(tail.TryRead(applied: 40, appliedTerm: 2, (_, _, _) => tail.Next <= 20));
        Assert.Equal(21UL, tail.Next);
    }
}
