using Kv.Files.Log;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Testing;
using Kv.Testing.Members;

namespace Kv.Node.Tests.Replication;

/// <summary>Tests a WAL that has been purged up to its newest snapshot.</summary>
public sealed class ShortenedLogTests
{
    private const ulong Term = 1;
    private const ulong Last = 40;

    private static readonly LogOptions SmallSegments = new(SegmentBytes: 400);

    private static readonly MemberFiles Files = SteppedMember.Files;

    /// <summary>A regression test for a bug that the simulator found. The commit index on disk can lag the applied
    /// index, because it is not synced separately, and the reader ignores snapshots beyond it. A member that had purged
    /// its WAL up to such a snapshot could not restart.</summary>
    [Theory]
    [Seeds(10)]
    public void A_log_cut_down_to_a_snapshot_that_is_ahead_of_the_commit_index_is_opened_after_a_crash(int seed)
    {
        using var disk = new SimulatedDisk(new Random(seed));
        byte[] founding = MemberJson.Encode(MemberSetup.Member(9));
        var founder = new ConfChange(0, ConfChangeType.AddNode, new NodeId(9), founding);
        MemberLog.Create(disk, Files, new LogMetadata(9, MemberSetup.ClusterId), [founder], SmallSegments);
        Apply(disk, Last);
        LogWriter.Open(disk, Files.Log, default, SmallSegments, out LogWriter log);
        for (ulong index = 2; index <= Last; index++)
        {
            log.AppendEntry((int)EntryType.Normal, Term, index, new byte[50]);
            log.Sync();
        }

        Assert.Equal(1UL, log.State.Commit);
        var conf = new LogConfState([9], [], [], [], AutoLeave: false);
        new SnapshotFiles(disk, Files).RecordOwn(log, new LogSnapshot(Last, Term, conf), "{}"u8.ToArray(), null);
        log.ReleaseTo(Last);
        Assert.True(log.Purge(1) > 0);
        log.Dispose();
        disk.Crash();

        LogSummary? summary = MemberLog.Find(disk, Files);
        Assert.NotNull(summary);
        using var backend = Backend.Open(disk, Files.PageFile, new BackendOptions { CommitLane = new InlineLane() });
        OpenedLog opened = MemberLog.Open(disk, Files, summary, backend, SmallSegments);
        opened.Writer.Dispose();
        Assert.Equal(Last, opened.Contents.From.Index);
        Assert.Equal(Last, opened.State.Applied);
    }

    private static void Apply(SimulatedDisk disk, ulong index)
    {
        using var backend = Backend.Open(disk, Files.PageFile, new BackendOptions { CommitLane = new InlineLane() });
        backend.SetConsistentIndex(index, Term);
        backend.ForceCommit();
    }
}
