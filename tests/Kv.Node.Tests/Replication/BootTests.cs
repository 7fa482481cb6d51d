using Kv.Files;
using Kv.Files.Log;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Testing;
using Kv.Testing.Members;

namespace Kv.Node.Tests.Replication;

/// <summary>Tests how a member starts from new, existing and incomplete data directories.</summary>
public sealed class BootTests
{
    private static readonly MemberFiles Files = SteppedMember.Files;

    [Fact]
    public void Every_log_of_a_new_cluster_begins_with_all_members()
    {
        using var cluster = new SteppedCluster();
        string[] logs = [.. cluster.Members.Select(member => Describe(cluster.Disk(member.Id.Value)))];
        Assert.Single(logs.Distinct());
        Assert.Equal("1.1 add 1, 1.2 add 2, 1.3 add 3, term 1 commit 3", logs[0]);
        Assert.All(cluster.Members, member => Assert.Equal(3, member.Status.Conf.Voters.Count));
        Assert.All(cluster.Members, member => Assert.False(member.View.IsLeader));
    }

    /// <summary>An interrupted first start can simply start over, because nothing was acknowledged yet.</summary>
    [Theory]
    [Seeds(4)]
    public void A_first_start_survives_a_crash_at_any_point(int seed)
    {
        foreach (int founders in (int[])[0, 1, 3])
        {
            var random = new Random(seed);
            for (int change = 1; change < 60; change++)
            {
                using var disk = new SimulatedDisk(random);
                disk.CrashAtOperation = change;
                try
                {
                    using SteppedMember? _ = Start(disk, founders);
                }
                catch (Exception end) when (disk.IsOff && end is (SimulatedCrashException or IOException))
                {
                    // The expected crash.
                }

                disk.Crash();
                disk.CrashAtOperation = null;
                using SteppedMember member = Start(disk, founders);
                Assert.Equal(founders, member.Status.Conf.Voters.Count);
            }
        }
    }

    /// <summary>A member can rewrite its WAL before it has received any entry. The old segment then lies beside the new
    /// one, and the next start discards both.</summary>
    [Fact]
    public void Discarding_a_rewritten_empty_WAL_survives_a_crash_at_any_point()
    {
        for (int change = 1; change < 12; change++)
        {
            using var disk = new SimulatedDisk(new Random(change));
            Start(disk, founders: 0).Dispose();
            string first = $"{Files.Log}/{new SegmentName(Sequence: 0, FirstIndex: 0)}";
            disk.Rename(first, $"{Files.Log}/{new SegmentName(Sequence: 2, FirstIndex: 0)}");
            disk.Open(first + SegmentName.AsideSuffix, FileAccessMode.Create).Dispose();
            disk.SyncDirectory(Files.Log);

            disk.CrashAtOperation = disk.OperationCount + change;
            _ = Record.Exception(() => Start(disk, founders: 0).Dispose());
            Assert.True(disk.IsOff);
            disk.Crash();
            disk.CrashAtOperation = null;

            using SteppedMember member = Start(disk, founders: 0);
            Assert.DoesNotContain(disk.List(Files.Log), name => name.EndsWith(".broken", StringComparison.Ordinal));
        }
    }

    [Fact]
    public void An_empty_WAL_with_a_used_page_file_is_reported_as_lost()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using (SteppedMember member = Start(disk, founders: 1))
        {
            member.Put("a", "1");
            member.Commit();
        }

        disk.DeleteDirectory(Files.Log);
        AssertLost(disk);
        MemberLog.Create(disk, Files, new LogMetadata(1, MemberSetup.ClusterId), [], SteppedMember.LogOptions);
        AssertLost(disk);
    }

    [Fact]
    public void A_lost_page_file_is_rebuilt_from_a_complete_WAL()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using (SteppedMember member = Start(disk, founders: 1))
            member.Put("a", "1");
        disk.DeleteFile(Files.PageFile);
        using SteppedMember again = Start(disk, founders: 1);
        Assert.Equal("1", again.Get("a"));
    }

    /// <summary>etcdutl's restore leaves the source cluster's ConfState in the page file.</summary>
    [Fact]
    public void A_stored_ConfState_of_another_cluster_is_ignored()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using (SteppedMember member = Start(disk, founders: 1))
        {
            ConfState other = ConfState.Empty with { Voters = [new NodeId(77), new NodeId(78)] };
            member.Store.Backend.Put(StoreBucket.Meta, ConfStates.Key, ConfStates.ToJson(other));
            member.Commit();
        }

        using SteppedMember again = Start(disk, founders: 1);
        Assert.Equal([1UL], again.Status.Conf.Voters.Select(voter => voter.Value));
        again.Commit();
        using var store = StoreSnapshot.Begin(again.Store.Backend);
        Assert.Equal([1UL], ConfStates.Of(store).Voters.Select(voter => voter.Value));
    }

    [Fact]
    public void Incomplete_snapshot_files_are_deleted_at_startup()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using (SteppedMember member = Start(disk, founders: 1))
            member.Commit();
        Touch(disk, "tmp123");
        Touch(disk, "0000000000000001.snap.db"); // obsolete
        Touch(disk, "00000000000000ff.snap.db"); // never recorded in the WAL
        Start(disk, founders: 1).Dispose();
        IReadOnlyList<string> names = disk.List(Files.Snapshots);
        Assert.DoesNotContain("tmp123", names);
        Assert.DoesNotContain("0000000000000001.snap.db", names);
        Assert.DoesNotContain("00000000000000ff.snap.db", names);
    }

    /// <summary>A joining member has no data until its first snapshot is complete. If it is killed repeatedly before
    /// that, partial snapshots must not fill the disk.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_incomplete_first_snapshot_of_a_new_member_is_deleted(bool hasVoted)
    {
        using var disk = new SimulatedDisk(new Random(1));
        Start(disk, founders: 0).Dispose();
        if (hasVoted)
        {
            LogWriter.Open(disk, Files.Log, default, SteppedMember.LogOptions, out LogWriter log);
            log.AppendState(new LogState(Term: 3, Vote: 2, Commit: 0));
            log.Close();
        }

        Touch(disk, "tmp123");
        Touch(disk, "00000000000000ff.snap.db");
        Start(disk, founders: 0).Dispose();
        Assert.Equal(["db"], disk.List(Files.Snapshots));
    }

    /// <summary>A snapshot from the leader can be recorded in the WAL before an older local snapshot that is still
    /// being saved.</summary>
    [Fact]
    public void The_log_is_read_from_the_newest_snapshot_whatever_their_order()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using (SteppedMember member = Start(disk, founders: 1))
        {
            for (int put = 0; put < 10; put++)
                member.Put("a", $"{put}");
            member.Commit();
        }

        LogWriter.Open(disk, Files.Log, default, SteppedMember.LogOptions, out LogWriter log);
        using (log)
        {
            var conf = new LogConfState([1], [], [], [], AutoLeave: false);
            log.AppendSnapshot(new LogSnapshot(8, 2, conf));
            log.AppendSnapshot(new LogSnapshot(5, 2, conf));
            log.Sync();
        }

        using var backend = Backend.Open(disk, Files.PageFile, new BackendOptions { CommitLane = new InlineLane() });
        LogSummary summary = LogReader.Summarize(disk, Files.Log);
        OpenedLog opened = MemberLog.Open(disk, Files, summary, backend, SteppedMember.LogOptions);
        opened.Writer.Dispose();
        Assert.Equal(8UL, opened.Contents.From.Index);
    }

    [Fact]
    public void A_received_page_file_that_does_not_match_the_WAL_fails_startup()
    {
        using var world = new LaggingFollowerCluster();
        world.Miss();
        SimulatedDisk disk = world.Cluster.Disk(world.Id);
        ulong index = world.Leader.View.Applied;
        string received = CopyOfLeader(world, Files.ReceivedPageFile(index + 1));

        var files = new SnapshotFiles(disk, Files);
        Assert.False(files.TryAdmit(MessageWith(index + 1), received, out _, out string? finding));
        Assert.Contains($"contains entries up to {index}", finding, StringComparison.Ordinal);
        Assert.Throws<CorruptDataException>(() => files.PutInPlace(index + 1));
        Assert.True(disk.FileExists(Files.PageFile));
    }

    /// <summary>A leader repeats a snapshot whose answer it missed. The second file may be newer, or damaged.</summary>
    [Fact]
    public void A_second_snapshot_with_the_same_index_leaves_the_file_of_the_first_alone()
    {
        using var world = new LaggingFollowerCluster();
        world.Miss();
        SimulatedDisk disk = world.Cluster.Disk(world.Id);
        var files = new SnapshotFiles(disk, Files);
        string received = Path.Combine(Files.Snapshots, "tmp.received");
        ulong index = world.Leader.View.Applied;
        Message message = MessageWith(index).With(new Snapshot(new EntryId(2, index), world.Leader.Status.Conf));
        Assert.True(files.TryAdmit(message, CopyOfLeader(world, received), out _, out _));

        world.Cluster.Put(world.Leader, "later", "1");
        Assert.True(files.TryAdmit(message, CopyOfLeader(world, received), out Message? second, out _));
        using (IFile file = disk.Open(received, FileAccessMode.Create))
            file.Write(0, new byte[100]);
        Assert.False(files.TryAdmit(message, received, out _, out _));

        Assert.Equal(index + 1, second.Snapshot!.Id.Index);
        Assert.Equal(index, StoreSnapshot.ReadIndex(disk, Files.ReceivedPageFile(index)));
        Assert.Equal(index + 1, StoreSnapshot.ReadIndex(disk, Files.ReceivedPageFile(index + 1)));
    }

    private static string CopyOfLeader(LaggingFollowerCluster world, string path)
    {
        world.Leader.Commit();
        using var sent = StoreSnapshot.Begin(world.Leader.Store.Backend);
        byte[] pages = new byte[sent.Bytes];
        sent.Read(0, pages);
        using IFile file = world.Cluster.Disk(world.Id).Open(path, FileAccessMode.Create);
        file.Write(0, pages);
        file.Sync();
        return path;
    }

    private static Message MessageWith(ulong index) => new()
    {
        Type = MessageType.Snapshot,
        Term = 9,
        Snapshot = new Snapshot(new EntryId(2, index), ConfState.Empty),
    };

    private static SteppedMember Start(SimulatedDisk disk, int founders) => SteppedMember.Start(
        disk,
        new MemberSetup(1, [.. Enumerable.Range(1, founders).Select(id => MemberSetup.Member((ulong)id))]));

    private static void AssertLost(SimulatedDisk disk)
    {
        var refusal = Assert.Throws<CorruptDataException>(() => MemberLog.Find(disk, Files));
        Assert.Contains("missing or empty", refusal.Message, StringComparison.Ordinal);
    }

    private static void Touch(SimulatedDisk disk, string name)
    {
        using IFile file = disk.Open(Path.Combine(Files.Snapshots, name), FileAccessMode.Create);
        file.Write(0, [1]);
    }

    private static string Describe(SimulatedDisk disk)
    {
        LogContents log = LogReader.Read(disk, Files.Log, default);
        IEnumerable<string> entries = log.Entries.Select(entry =>
        {
            Assert.True(ConfChangeCodec.TryDecode(entry.Data, out ConfChange? change));
            Assert.Equal(ConfChangeType.AddNode, change.Type);
            Assert.Equal(change.Node.Value, MemberJson.Decode(change.Context.Span, out _).Id);
            return $"{entry.Term}.{entry.Index} add {change.Node}";
        });
        return $"{string.Join(", ", entries)}, term {log.State.Term} commit {log.State.Commit}";
    }
}
