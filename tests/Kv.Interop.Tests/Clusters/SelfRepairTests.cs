using System.Net;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;
using static Kv.Interop.Tests.Clusters.Damage;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Changes a value in a member's database file, so that its own checksum no longer matches.</summary>
public sealed class SelfRepairTests
{
    private const string OftenChecked = "--data-check-time=200ms";

    [Theory]
    [InlineData("m1")]
    [InlineData("m2")]
    public async Task A_running_member_finds_and_repairs_its_damage_while_the_others_write(string name)
    {
        await using TestCluster cluster = await StartAsync("ours ours ours", OftenChecked, "--snapshot-count=50");
        await using var writer = new SteadyWriter("steady/", () => [.. cluster.Nodes.Values]);
        await writer.MoreAsync(100, ProgramRun.TimeMax);
        ulong id = await cluster.IdOfAsync(name);

        cluster.ChangeOnDisk(name, True, False);

        await MustRepairAsync(cluster, name);
        await writer.MoreAsync(100, ProgramRun.TimeMax);
        await writer.MustAllBeAtAsync(cluster.Nodes[name]);
        Assert.Equal(id, await cluster.IdOfAsync(name));
        Assert.True(Holds(cluster, name, "db.damaged", False));
        await cluster.UntilAsync("its checks pass", async () =>
        {
            using var http = new HttpClient();
            string[] lines = (await http.GetStringAsync(new Uri(cluster.Nodes[name].Url, "/metrics"))).Split('\n');
            return lines.Count(line => line.StartsWith("kv_node_", StringComparison.Ordinal)
                && line.Contains("_timestamp_seconds", StringComparison.Ordinal)
                && !line.EndsWith(" 0", StringComparison.Ordinal)) == 4;
        });
    }

    [Fact]
    public async Task A_healthy_member_starts_beside_a_damaged_leader_and_makes_it_check_itself()
    {
        await using TestCluster cluster = await StartAsync("ours ours ours");
        await cluster.StopAsync("m3");
        cluster.ChangeOnDisk("m1", True, False);

        await cluster.RestartAsync("m3");

        await MustRepairAsync(cluster, "m1");
        Assert.DoesNotContain("repairing the database", cluster.Nodes["m3"].Output, StringComparison.Ordinal);
    }

    [Fact]
    [OutsideGate("A member decides only once a minute whether to read its file.")]
    public async Task A_compaction_makes_a_member_read_the_rows_that_it_keeps()
    {
        await using TestCluster cluster = await StartAsync("ours ours ours");
        using var http = new HttpClient();
        using var deadline = new CancellationTokenSource(2 * ProgramRun.TimeMax);
        using var looks = new PeriodicTimer(TimeSpan.FromSeconds(1));
        const string Unchecked = "kv_node_data_check_timestamp_seconds{check=\"database\"} 0\n";
        var metrics = new Uri(cluster.Nodes["m2"].Url, "/metrics");
        Assert.Contains(Unchecked, await http.GetStringAsync(metrics), StringComparison.Ordinal);
        while ((await http.GetStringAsync(metrics)).Contains(Unchecked, StringComparison.Ordinal))
            await looks.WaitForNextTickAsync(deadline.Token);
        cluster.ChangeOnDisk("m2", True, False);

        await CompactAsync(cluster, "m1", kept: 8); // drops nothing, so it touches no leaf

        Assert.True(await cluster.Nodes["m2"].WaitForOutputAsync("repaired the database", 2 * ProgramRun.TimeMax));
        await MustRepairAsync(cluster, "m2");
    }

    /// <summary>An etcd leader raises such an alarm, and does not ask the member to check itself.</summary>
    [Fact]
    public async Task An_alarm_makes_a_member_read_its_file()
    {
        await using TestCluster cluster = await StartAsync("ours ours ours", "--data-check-time=0");
        var alarm = new AlarmRequest
        {
            Action = AlarmRequest.Types.AlarmAction.Activate,
            Alarm = AlarmType.Corrupt,
            MemberID = await cluster.IdOfAsync("m2"),
        };
        cluster.ChangeOnDisk("m2", True, False);

        await cluster.AskAsync<AlarmResponse>("m1", "Maintenance/Alarm", alarm);

        await MustSayAsync(cluster.Nodes["m2"], "repaired the database");
        Assert.True(Holds(cluster, "m2", "db", True));
    }

    [Fact]
    public async Task A_majority_with_the_same_damage_does_not_outvote_the_sound_member()
    {
        await using TestCluster cluster = await StartAsync("ours ours ours");
        await cluster.StopAsync("m3");
        cluster.ChangeOnDisk("m1", True, False);
        cluster.ChangeOnDisk("m2", True, False);

        await cluster.RestartAsync("m3");

        await MustRepairAsync(cluster, "m1");
        await MustRepairAsync(cluster, "m2");
        Assert.DoesNotContain("the database is damaged", cluster.Nodes["m3"].Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--snapshot-count=10")]
    [InlineData("--snapshot-count=10000")]
    public async Task A_new_member_does_not_get_the_leaders_damage(string flag)
    {
        await using TestCluster cluster = await StartAsync("ours ours", flag, "--snapshot-catchup-entries=5");
        for (int write = 0; write < 40; write++)
            await PutAsync(cluster, "m1", "other", $"{write}");
        cluster.ChangeOnDisk("m1", True, False);

        await cluster.JoinAsync("m3", NodeProgram.Ours);

        await MustRepairAsync(cluster, "m1");
    }

    [Fact]
    public async Task A_member_whose_database_cannot_be_opened_waits_for_a_quorum()
    {
        await using TestCluster cluster = await StartAsync("ours ours ours");
        foreach (string name in new[] { "m1", "m2", "m3" })
            await cluster.StopAsync(name);
        await File.WriteAllBytesAsync(cluster.DatabaseOf("m3"), new byte[1 << 16]);

        await using NodeProcess waiting = cluster.Launch("m3");
        await MustSayAsync(waiting, "failed to fetch a database from a peer; will retry");
        await using (NodeProcess first = cluster.Launch("m1"))
        {
            await cluster.RestartAsync("m2");
            await MustSayAsync(waiting, "repaired the database");
        }

        await PutAsync(cluster, "m2", "b", "needs the vote of m3");
    }

    [Fact]
    public async Task A_database_goes_only_to_a_member_that_is_not_connected()
    {
        await using TestCluster cluster = await StartAsync("ours ours ours");
        using var http = new HttpClient();
        string own = $"{(await cluster.StatusAsync("m1")).Header.ClusterId:x}";
        string member = $"{await cluster.IdOfAsync("m2"):x}";

        Assert.Equal(HttpStatusCode.PreconditionFailed, await AskAsync("1", member));
        Assert.Equal(HttpStatusCode.Conflict, await AskAsync(own, "1"));
        Assert.Equal(HttpStatusCode.Conflict, await AskAsync(own, member));

        async Task<HttpStatusCode> AskAsync(string clusterId, string id)
        {
            string url = $"{cluster.Nodes["m1"].Settings.PeerUrl}/members/database?member={id}";
            using var request = new HttpRequestMessage(HttpMethod.Get, url);
            request.Headers.Add("X-Etcd-Cluster-Id", clusterId);
            using HttpResponseMessage response = await http.SendAsync(request);
            return response.StatusCode;
        }
    }

    [Fact]
    public async Task A_sole_member_gives_no_snapshot_of_its_damage_and_names_the_ways_out()
    {
        await using TestCluster cluster = await StartAsync("ours");
        NodeProcess node = cluster.Nodes["m1"];
        string snapshot = Path.Combine(cluster.DirectoryOf("m1"), "backup.db");
        cluster.ChangeOnDisk("m1", True, False);

        ProgramRun saved = await NodeProgram.Ours.RunAsync(
            "etcdctl", "--endpoints", node.Endpoint, "snapshot", "save", snapshot);
        await node.WaitForExitAsync();

        Assert.False(saved.Succeeded || File.Exists(snapshot), saved.ToString());
        Assert.DoesNotContain("Exception was thrown", saved.Errors, StringComparison.Ordinal);
        Assert.Equal(1, node.ExitCode);
        Assert.Contains("kv-node archive restore", node.Output, StringComparison.Ordinal);
        ProgramRun restored = await NodeProgram.Ours.RunAsync(
            "snapshot", "restore", "--skip-hash-check", "--data-dir", snapshot, cluster.DatabaseOf("m1"));
        Assert.Contains("kv-node data accept", restored.Errors, StringComparison.Ordinal);

        (await NodeProgram.Ours.RunAsync("data", "accept", cluster.DirectoryOf("m1"))).MustSucceed();
        await using NodeProcess again = await NodeProcess.StartAsync(NodeProgram.Ours, node.Settings);
        using var client = new ApiClient(again.Url);
        RangeResponse found =
            await client.CallAsync<RangeResponse>("KV/Range", new RangeRequest { Key = ByteString.CopyFromUtf8("a") });
        Assert.Equal(False, found.Kvs[0].Value.ToStringUtf8());
    }

    [Theory]
    [InlineData("a changed log", "the record is damaged")]
    [InlineData("a deleted log", "the segment has been deleted")]
    [InlineData("a deleted database", "db has been deleted or replaced")]
    public async Task Damage_that_harms_only_the_next_start_is_reported(string damage, string finding)
    {
        await using TestCluster cluster = await StartAsync("ours", OftenChecked);
        string log = Directory.GetFiles(Path.Combine(cluster.DirectoryOf("m1"), "member", "wal"), "*.wal").Single();

        if (damage == "a changed log")
            DiskDamage.Replace(new RealDisk(), log, True, False);
        else
            File.Delete(damage == "a deleted log" ? log : cluster.DatabaseOf("m1"));

        await MustSayAsync(cluster.Nodes["m1"], finding);
        await PutAsync(cluster, "m1", "b", "goes on");
    }

    [Fact]
    public async Task A_sole_member_writes_a_damaged_lease_again_from_memory()
    {
        const long Id = 0x6120_6C65_6173_6521; // "a lease!"
        await using TestCluster cluster = await StartAsync("ours", OftenChecked);
        var grant = new LeaseGrantRequest { ID = Id, TTL = 999 };
        await cluster.AskAsync<LeaseGrantResponse>("m1", "Lease/LeaseGrant", grant);
        await cluster.UntilAsync("the lease is stored", () => Task.FromResult(Holds(cluster, "m1", "db", "a lease!")));

        cluster.ChangeOnDisk("m1", "a lease!", "a leash!");

        await MustSayAsync(cluster.Nodes["m1"], "replaced damaged rows");
        await cluster.KillAsync("m1");
        await cluster.RestartAsync("m1");
        var found = await cluster.AskAsync<LeaseLeasesResponse>("m1", "Lease/LeaseLeases", new LeaseLeasesRequest());
        Assert.Equal(Id, Assert.Single(found.Leases).ID);
    }

    [Fact]
    public async Task A_member_does_not_start_with_the_log_of_another()
    {
        await using TestCluster cluster = await StartAsync("ours ours ours");
        await cluster.StopAsync("m2");
        await cluster.StopAsync("m3");
        string log = Path.Combine(cluster.DirectoryOf("m2"), "member", "wal");
        Directory.Delete(log, recursive: true);
        Directory.Move(Path.Combine(cluster.DirectoryOf("m3"), "member", "wal"), log);

        await using NodeProcess refused = await cluster.RestartToFailAsync("m2");

        Assert.Contains("belongs to member m3", refused.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Swapping_a_directory_with_etcd_raises_no_alarm()
    {
        await using TestCluster cluster = await StartAsync("ours etcd ours");
        foreach (NodeProgram program in new[] { NodeProgram.Etcd35, NodeProgram.Ours })
        {
            await cluster.StopAsync("m3");
            await cluster.RestartAsync("m3", program, program.IsOurs ? [OftenChecked] : []);
            await PutAsync(cluster, "m3", "b", program.Name);
            await cluster.MustAgreeAsync();
            await CompactAsync(cluster, "m3", kept: 0);
        }

        await cluster.UntilAsync("m3 has passed all checks", async () =>
        {
            using var http = new HttpClient();
            string page = await http.GetStringAsync(new Uri(cluster.Nodes["m3"].Url, "/metrics"));
            return page.Split('\n').Count(line => line.StartsWith("kv_node_data_check", StringComparison.Ordinal)
                && !line.EndsWith(" 0", StringComparison.Ordinal)) == 3;
        });
        Assert.Empty(await AlarmsAsync(cluster, "m1"));
        Assert.DoesNotContain("repairing the database", cluster.Nodes["m3"].Output, StringComparison.Ordinal);
    }
}
