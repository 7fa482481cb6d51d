using System.Text.Json.Nodes;
using Etcdserverpb;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Node.Tests.Replication;
using Kv.Raft;
using Kv.Store;
using Kv.Testing;
using Kv.Tools.DataFiles;

namespace Kv.Node.Tests.Cli;

/// <summary>Tests <c>data detach</c> and <c>data inspect</c> on simulated disks that lose power.</summary>
public sealed class DirectoryDetachTests
{
    private const int Puts = 30;
    private const int OperationsMax = 500;

    private static readonly ClusterMember Self = MemberSetup.Member(9);

    [Theory]
    [InlineData(0)]
    [InlineData(60_000_000_000_000)]
    public void A_power_failure_at_any_step_loses_no_entry(long min)
    {
        for (int operation = 1; operation < OperationsMax; operation++)
        {
            using var cluster = new SteppedCluster(seed: operation);
            SimulatedDisk disk = WithUncommittedEntry(cluster, out long revision);
            string before = Inspect(disk);
            disk.CrashAtOperation = disk.OperationCount + operation;
            bool isInterrupted = Record.Exception(() => Detach(disk, min)) is not null;
            Assert.Equal(isInterrupted, disk.IsOff);
            disk.Crash();

            // The old member must never start on a database with uncommitted entries.
            string meanwhile = Inspect(disk);
            Assert.True(meanwhile == before || meanwhile.Contains("\"memberId\":\"9\"", StringComparison.Ordinal));
            if (new DetachFiles(disk, SteppedMember.Files) is { IsApplying: true } or { IsReplacing: true })
                Assert.Throws<CorruptDataException>(() => Kv.Replication.MemberLog.Find(disk, SteppedMember.Files));

            Detach(disk, min);
            disk.Crash();
            Assert.Equal(["snap", "wal"], disk.List("/m.etcd/member"));
            using SteppedMember alone = StartAlone(disk);
            Assert.Equal(Math.Max(revision + 1, min), alone.Store.Kv.CurrentRevision);
            Assert.Equal("maybe", alone.Get("uncommitted"));
            if (!isInterrupted)
                return;
        }

        Assert.Fail("The detach never finished.");
    }

    [Fact]
    public void A_received_snapshot_counts_before_it_is_installed()
    {
        int uninstalled = 0;
        for (int operation = 1; operation < OperationsMax && uninstalled == 0; operation++)
        {
            using var cluster = new SteppedCluster(seed: operation);
            SteppedMember leader = cluster.Elect();
            ulong behind = cluster.Followers.First().Id.Value;
            cluster.Kill(behind);
            cluster.Tick(50);
            for (int put = 0; put < 3 * Puts; put++)
                cluster.Put(leader, "key", new string('x', 1000));
            cluster.Start(behind);
            SimulatedDisk disk = cluster.Disk(behind);
            disk.CrashAtOperation = disk.OperationCount + operation;
            Assert.NotNull(Record.Exception(() => cluster.Tick(50)));
            cluster.Kill(behind);
            ulong recorded = LogReader.Summarize(disk, SteppedMember.Files.Log).Snapshots[^1].Index;
            if (recorded <= StoreSnapshot.ReadIndex(disk, SteppedMember.Files.PageFile))
                continue;

            uninstalled++;
            long operations = disk.OperationCount;
            Assert.Contains($"\"index\":{recorded},\"voters\":3", Inspect(disk), StringComparison.Ordinal);
            Assert.Equal(operations, disk.OperationCount);
            Detach(disk);
            using SteppedMember alone = StartAlone(disk);
            Assert.Equal(leader.Hash(), alone.Hash());
        }

        Assert.Equal(1, uninstalled);
    }

    [Fact]
    public void A_learner_is_reported_and_becomes_the_only_voter()
    {
        using var cluster = new SteppedCluster(founders: 1);
        byte[] learner = MemberJson.Encode(MemberSetup.Member(2) with { IsLearner = true });
        Assert.Equal(KvError.None, cluster.Change(cluster.Elect(), ConfChangeType.AddLearnerNode, 2, learner));
        cluster.Start(2);
        cluster.Put(cluster.Elect(), "a", "1");
        cluster.AssertEqual();
        cluster.Kill(2);

        Assert.EndsWith(
            "\"voters\":1,\"isLearner\":true,\"peerUrls\":[\"http://127.0.0.2:2380\"],\"raisesRevision\":true}\n",
            Inspect(cluster.Disk(2)),
            StringComparison.Ordinal);
        Detach(cluster.Disk(2));
        using SteppedMember alone = StartAlone(cluster.Disk(2));
        Assert.Equal("1", alone.Get("a"));
    }

    [Theory]
    [InlineData(1UL, AlarmType.Corrupt, true)]
    [InlineData(2UL, AlarmType.Corrupt, false)]
    [InlineData(2UL, AlarmType.Nospace, true)]
    public void Alarms_pass_to_the_new_member_unless_another_member_is_corrupt(ulong member, AlarmType kind, bool stays)
    {
        using var cluster = new SteppedCluster();
        var alarm = new AlarmRequest
        {
            Action = AlarmRequest.Types.AlarmAction.Activate,
            MemberID = member,
            Alarm = kind,
        };
        _ = cluster.Elect().Begin(new InternalRaftRequest { Alarm = alarm });
        cluster.Settle();
        cluster.Kill(1);

        Detach(cluster.Disk(1));

        using SteppedMember alone = StartAlone(cluster.Disk(1));
        AlarmMember[] expected = stays ? [new AlarmMember { MemberID = Self.Id, Alarm = kind }] : [];
        Assert.Equal(expected, alone.Store.Alarms.Raised(AlarmType.None));
    }

    private static SimulatedDisk WithUncommittedEntry(SteppedCluster cluster, out long revision)
    {
        SteppedMember leader = cluster.Elect();
        for (int put = 0; put < Puts; put++)
            cluster.Put(leader, $"key{put}", "x");
        revision = leader.Store.Kv.CurrentRevision;
        foreach (ulong lost in cluster.Followers.Select(member => member.Id.Value).ToList())
            cluster.Kill(lost);
        leader.BeginPut("uncommitted", "maybe");
        cluster.Settle();
        Assert.Null(leader.Get("uncommitted"));
        cluster.Kill(leader.Id.Value);
        return cluster.Disk(leader.Id.Value);
    }

    private static SteppedMember StartAlone(SimulatedDisk disk)
    {
        var alone = SteppedMember.Start(disk, new MemberSetup(Self.Id, []));
        Assert.Empty(alone.Opened.Repairs);
        Assert.Equal([Self], alone.Store.Members.Members);
        Assert.Equal([new NodeId(Self.Id)], alone.Opened.State.Conf.Voters);
        Assert.Equal(new LogMetadata(Self.Id, MemberIds.OfCluster([Self.Id])), alone.Opened.Contents.Metadata);
        return alone;
    }

    // The revision is left out, because it follows the entries that a detach applies.
    private static string Inspect(SimulatedDisk disk)
    {
        JsonObject report = JsonNode.Parse(DirectoryReport.Read(disk, SteppedMember.Files))!.AsObject();
        report.Remove("revision");
        return report.ToJsonString() + "\n";
    }

    private static void Detach(SimulatedDisk disk, long min = 0) => new DirectoryDetach(disk, SteppedMember.Files, Self)
    {
        MinRevision = min,
        Log = SteppedMember.LogOptions,
        Pages = new PageFileOptions { GrowBytes = 1 << 16, ReservedBytes = 1 << 26 },
    }.Run();
}
