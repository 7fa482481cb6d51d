using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using static Kv.Interop.Tests.Clusters.Damage;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Changes a value in a stopped member's database file, and gives the file a matching checksum, as if etcd had
/// left the damage. Only a comparison with other members detects it.</summary>
public sealed class CorruptionTests
{
    private static readonly string[] CheckedAtCompactions =
    [
        "--experimental-initial-corrupt-check=false",
        "--experimental-compact-hash-check-enabled=true",
        "--experimental-compact-hash-check-time=1s",
    ];

    [Fact]
    public async Task A_member_that_is_outvoted_at_its_start_repairs_itself_only_once()
    {
        await using TestCluster cluster = await StartAsync("etcd ours ours");
        await DamageAsync(cluster, "m3");
        await cluster.RestartAsync("m3");

        await MustRepairAsync(cluster, "m3");
        await DamageAsync(cluster, "m3");
        await using NodeProcess ended = await cluster.RestartToFailAsync("m3");

        Assert.Contains("it was outvoted before", ended.Output, StringComparison.Ordinal);
        Assert.True(Holds(cluster, "m3", "db.outvoted", False));
    }

    [Fact]
    public async Task A_member_that_only_etcd_outvotes_does_not_start()
    {
        await using TestCluster cluster = await StartAsync("etcd etcd ours");
        await DamageAsync(cluster, "m3");

        await using NodeProcess ended = await cluster.RestartToFailAsync("m3");

        Assert.Equal(1, ended.ExitCode);
        Assert.Contains("found different hash values from remote peer", ended.Output, StringComparison.Ordinal);
        Assert.Contains("checkInitialHashKV failed", ended.Output, StringComparison.Ordinal);
        Assert.Contains("found data inconsistency with peers", ended.Output, StringComparison.Ordinal);
        Assert.Contains("it is etcd or an earlier release", ended.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("Unhandled exception", ended.Output, StringComparison.Ordinal);
        await PutAsync(cluster, "m1", "b", "goes on without it");
    }

    [Theory]
    [InlineData("m1")]
    [InlineData("m3")]
    public async Task A_member_that_is_outvoted_at_a_compaction_repairs_itself(string leader)
    {
        await using TestCluster cluster = await StartAsync("ours etcd ours", CheckedAtCompactions);
        await DamageAsync(cluster, "m3");
        await cluster.RestartAsync("m3");
        await cluster.LeadAsync(leader);

        await CompactAsync(cluster, leader, kept: 0);

        await MustRepairAsync(cluster, "m3");
    }

    [Fact]
    public async Task An_etcd_that_is_outvoted_gets_the_alarm()
    {
        await using TestCluster cluster = await StartAsync("ours etcd etcd", CheckedAtCompactions);
        ulong wrong = await cluster.IdOfAsync("m3");
        await DamageAsync(cluster, "m3");
        await cluster.RestartAsync("m3");
        await cluster.LeadAsync("m1");

        await CompactAsync(cluster, "m1", kept: 0);

        await MustAlarmAsync(cluster, wrong);
        await MustSayAsync(cluster.Nodes["m1"], "Detected compaction hash mismatch");
    }

    [Fact]
    public async Task After_the_alarm_of_an_etcd_leader_the_member_repairs_itself()
    {
        await using TestCluster cluster = await StartAsync("ours etcd ours", CheckedAtCompactions);
        await DamageAsync(cluster, "m3");
        await cluster.RestartAsync("m3");
        await cluster.LeadAsync("m2");

        await CompactAsync(cluster, "m2", kept: 0);

        await MustAlarmAsync(cluster, member: 0); // etcd 3.5 does not say who is wrong
        await MustSayAsync(cluster.Nodes["m3"], "repaired the database");
    }

    [Fact]
    public async Task Without_a_majority_no_member_is_blamed_until_the_third_member_is_back()
    {
        await using TestCluster cluster = await StartAsync("ours ours ours");
        await DamageAsync(cluster, "m3");
        await cluster.StopAsync("m2");

        await cluster.RestartAsync("m3");
        await MustAlarmAsync(cluster, member: 0);
        Assert.All(cluster.Nodes.Values, node =>
            Assert.DoesNotContain("the database is damaged", node.Output, StringComparison.Ordinal));
        await cluster.RestartAsync("m2");

        await MustSayAsync(cluster.Nodes["m3"], "repaired the database");
        Assert.Single(await AlarmsAsync(cluster, "m1"));
    }

    [Fact]
    public async Task A_learner_that_has_copied_one_side_of_a_difference_is_not_promoted_and_decides_nothing()
    {
        await using TestCluster cluster = await StartAsync(
            "ours ours", [.. CheckedAtCompactions, "--snapshot-count=10", "--snapshot-catchup-entries=5"]);
        await DamageAsync(cluster, "m1");
        await cluster.RestartAsync("m1");
        await cluster.LeadAsync("m1");
        for (int write = 0; write < 40; write++)
            await PutAsync(cluster, "m1", "other", $"{write}");

        var promotion = new MemberPromoteRequest { ID = await cluster.AddLearnerAsync("m3", NodeProgram.Ours) };
        await MustAlarmAsync(cluster, member: 0);

        ApiException refused = await cluster.RefuseAsync("m1", "Cluster/MemberPromote", promotion);
        Assert.Contains("in sync with leader", refused.Detail, StringComparison.Ordinal);
        Assert.True(Holds(cluster, "m3", "db", False));
        Assert.DoesNotContain("the database is damaged", cluster.Nodes["m2"].Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_member_that_missed_the_compaction_of_an_empty_store_is_not_blamed()
    {
        await using TestCluster cluster = await StartAsync("ours ours ours");
        await CompactAsync(cluster, "m1", kept: 0);
        var all = new DeleteRangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) };
        await cluster.AskAsync<DeleteRangeResponse>("m1", "KV/DeleteRange", all);
        await cluster.MustAgreeAsync();
        await cluster.StopAsync("m3");
        var last = new CompactionRequest { Revision = (await cluster.StatusAsync("m1")).Header.Revision };
        await cluster.AskAsync<CompactionResponse>("m1", "KV/Compact", last);
        foreach (NodeProcess node in cluster.Nodes.Values)
        {
            Assert.True(await node.WaitForOutputAsync(
                line => line.Contains("finished scheduled compaction", StringComparison.Ordinal)
                    && line.Contains($"\"compact-revision\":{last.Revision},", StringComparison.Ordinal),
                ProgramRun.TimeMax));
        }

        await cluster.RestartAsync("m3");

        await MustSayAsync(cluster.Nodes["m3"], "initial corruption checking passed");
        Assert.DoesNotContain("the database is damaged", cluster.Nodes["m3"].Output, StringComparison.Ordinal);
    }

    /// <summary>All members run corruption checks continuously during writes.</summary>
    [Theory]
    [InlineData("ours ours ours")]
    [InlineData("ours etcd etcd")]
    public async Task Members_with_equal_hashes_raise_no_alarm(string programs)
    {
        await using TestCluster cluster = await StartAsync(
            programs,
            "--experimental-initial-corrupt-check=true",
            "--experimental-compact-hash-check-enabled=true",
            "--experimental-compact-hash-check-time=300ms",
            "--experimental-corrupt-check-time=200ms");
        await using var writer = new SteadyWriter("alike/", () => [.. cluster.Nodes.Values]);
        for (int round = 0; round < 5; round++)
        {
            await writer.MoreAsync(100, TimeSpan.FromSeconds(30));
            await CompactAsync(cluster, "m1", kept: 30);
        }

        await MustSayAsync(cluster.Nodes["m1"], "successfully checked hash on whole cluster");
        await MustSayAsync(cluster.Nodes["m1"], "finished peer corruption check");
        await cluster.StopAsync("m3");
        await cluster.RestartAsync("m3");
        await MustSayAsync(cluster.Nodes["m3"], "initial corruption checking passed");
        Assert.Empty(await AlarmsAsync(cluster, "m1"));
    }

    private static async Task DamageAsync(TestCluster cluster, string name)
    {
        await cluster.StopAsync(name);
        cluster.ChangeOnDisk(name, True, False);
        (await NodeProgram.Ours.RunAsync("data", "accept", cluster.DirectoryOf(name))).MustSucceed();
    }

    private static async Task MustAlarmAsync(TestCluster cluster, ulong member)
    {
        IReadOnlyList<AlarmMember> alarms = [];
        await cluster.UntilAsync(
            "an alarm is raised", async () => (alarms = await AlarmsAsync(cluster, "m1")).Count > 0);
        Assert.Equal([new AlarmMember { MemberID = member, Alarm = AlarmType.Corrupt }], alarms);
        ApiException refused = await cluster.RefuseAsync("m1", "KV/Put", Put("b", "refused"));
        Assert.Equal("etcdserver: corrupt cluster", refused.Detail);
    }
}
