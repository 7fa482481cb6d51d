using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;
using static System.StringComparison;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.Archives;

/// <summary>Runs a switchover with the commands, as processes against real members.</summary>
public sealed class StandbyCommandTests : IDisposable
{
    private const string Seal = "--seal=0123abcd";

    private readonly TempDirectory _folder = new();

    private string Url => $"file://{_folder["archive"]}";

    [Fact]
    public async Task A_switchover_keeps_revisions_history_leases_and_users()
    {
        await using NodeProcess source = await NodeProcess.StartAsync(NodeProgram.Ours, new(_folder["source"]));
        string recipient = await CreateKeyAsync(_folder["key"]);
        await using var archiver =
            new ArchiverProcess([$"--endpoints={source.Url}", $"--to={Url}", $"--recipient={recipient}"]);
        await archiver.UntilAsync(revision: 1);
        var next = new NodeSettings(_folder["standby"]);
        string[] follow = [$"--from={Url}", $"--data-dir={next.DataDirectory}", $"--identity={_folder["key"]}"];
        await using (var keyless = new ArchiverProcess(follow[..^1], follows: true))
            await keyless.UntilAsync(status => $"{status["state"]}" == "WrongKey");

        await using var standby = new ArchiverProcess(follow, follows: true);
        string lease = (await CtlAsync(source, "lease grant 600")).MustSucceed().Output.Split(' ')[1];
        foreach (string line in new[] { "put a old", $"put a new --lease={lease}", "role add app" })
            (await CtlAsync(source, line)).MustSucceed();
        (await ArchiveAsync("seal", Seal, $"--endpoints={source.Url}")).MustSucceed();
        foreach (string line in new[] { "alarm disarm", "del a", "role add late" })
            Assert.Contains("seal", (await CtlAsync(source, line)).Errors, Ordinal);
        Assert.Contains("remaining(600s)", (await CtlAsync(source, $"lease timetolive {lease}")).Output, Ordinal);
        using var client = new ApiClient(source.Url);
        ApiException unrenewed = await Assert.ThrowsAsync<ApiException>(() => client.CallAsync<LeaseKeepAliveResponse>(
            "Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = Convert.ToInt64(lease, 16) }));
        Assert.Contains("sealed", unrenewed.Message, Ordinal);
        Assert.True((bool?)(await standby.UntilAsync(status => status["seal"] is not null))["isEncrypted"]);
        Assert.Contains("kv_standby_revision 3\n", await standby.GetAsync("/metrics"), Ordinal);
        await standby.MustStopCleanlyAsync();
        await using (NodeProcess early = await NodeProcess.StartToFailAsync(NodeProgram.Ours, next))
            Assert.Contains("archive promote", early.Output, Ordinal);

        string[] promote =
        [
            "promote", follow[1], "--name=m1", $"--initial-cluster=m1={next.PeerUrl}",
            $"--initial-advertise-peer-urls={next.PeerUrl}",
        ];
        MustFail(await ArchiveAsync(promote), "pass either --seal");
        string id = Json(await ArchiveAsync([.. promote, Seal])).GetProperty("clusterId").GetString()!;
        (await ArchiveAsync("mark-replaced", follow[0], $"--cluster-id={id}")).MustSucceed();
        await using NodeProcess promoted = await NodeProcess.StartAsync(NodeProgram.Ours, next);

        Assert.Equal("a\nold\n", (await CtlAsync(promoted, "get a --rev=2")).Output);
        Assert.Equal("app\n", (await CtlAsync(promoted, "role list")).Output);
        Assert.Matches("\"revision\":4", (await CtlAsync(promoted, $"put b c --lease={lease} -w json")).Output);
        await archiver.UntilAsync(status => (bool?)status["replaced"] == true);
    }

    [Fact]
    public async Task A_sealed_promotion_gains_a_voter_before_it_takes_writes_and_its_leases_wait()
    {
        var first = new NodeSettings(_folder["standby"]);
        long lease = await FollowSealedSourceAsync(first.DataDirectory);
        string[] promote =
        [
            "archive", "promote", Seal, $"--data-dir={first.DataDirectory}", $"--data-marker={_folder["marker"]}",
            "--name=m1", $"--initial-cluster=m1={first.PeerUrl}", $"--initial-advertise-peer-urls={first.PeerUrl}",
        ];
        Dictionary<string, string> variables =
            new() { ["KV_PROMOTE_SEALED"] = "true", ["KV_PROMOTE_LEASE_WAIT"] = "3600s" };
        ProgramRun promoted = await ProgramRun.StartAsync(NodeProgram.Ours.File, promote, environment: variables);
        Assert.Equal(3600, Json(promoted).GetProperty("leaseWaitSeconds").GetInt64());
        Assert.DoesNotContain("rights", promoted.Output, Ordinal);
        Assert.Equal(promoted.Output, (await NodeProgram.Ours.RunAsync(promote)).Output);

        await using NodeProcess leader = await NodeProcess.StartAsync(NodeProgram.Ours, first);
        await using NodeProcess second = await AddVoterAsync(leader);
        using var client = new ApiClient(second.Url);
        StatusResponse status = await client.CallAsync<StatusResponse>("Maintenance/Status", new StatusRequest());
        string seal = Seals.OfPromotion(status.Header.ClusterId);
        Assert.Equal(seal, Json(promoted).GetProperty("newSeal").GetString());
        Assert.Equal(2, status.Errors.Count(error => error.Contains("SEALED", Ordinal)));
        Assert.Contains("sealed", (await CtlAsync(second, "put a b")).Errors, Ordinal);
        using var http = new HttpClient();
        foreach (NodeProcess member in new[] { leader, second })
            await http.GetStringAsync(new Uri(member.Url, "/readyz"), TestContext.Current.CancellationToken);

        (await ArchiveAsync("seal", "--lift", $"--seal={seal}", $"--endpoints={leader.Url}")).MustSucceed();
        (await CtlAsync(second, "put a b")).MustSucceed();
        Assert.InRange(await RemainingAsync(), 3000, 3610);
        (await CtlAsync(second, $"lease keep-alive --once {lease:x}")).MustSucceed();
        Assert.InRange(await RemainingAsync(), 1, 600);

        async Task<long> RemainingAsync() => (await client.CallAsync<LeaseTimeToLiveResponse>(
            "Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = lease })).TTL;
    }

    [Fact]
    [OutsideGate("StandbyTests replays and reopens sealed stores.")]
    public async Task A_seal_outlasts_restarts_and_a_move_to_etcd_but_is_not_set_on_etcd()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours]);
        string[] seal = ["seal", Seal, $"--endpoints={cluster.Nodes["m1"].Url}"];
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("a") };
        (await ArchiveAsync(seal)).MustSucceed();

        await cluster.KillAsync("m1");
        await cluster.RestartAsync("m1", NodeProgram.Etcd35);
        Assert.Contains("corrupt", (await cluster.RefuseAsync("m1", "KV/Put", put)).Message, Ordinal);
        MustFail(await ArchiveAsync(seal), "it is etcd");
        await cluster.KillAsync("m1");
        await cluster.RestartAsync("m1", NodeProgram.Ours);
        MustFail(await ArchiveAsync("seal", "--seal=ffffffff", seal[2]), "already has the seal 0123abcd");
        MustFail(await ArchiveAsync("seal", "--seal=ffffffff", seal[2], "--lift"), "its seal is 0123abcd");
        Assert.Contains("sealed", (await cluster.RefuseAsync("m1", "KV/Put", put)).Message, Ordinal);

        (await ArchiveAsync([.. seal, "--lift"])).MustSucceed();
        Assert.Equal(2, (await cluster.AskAsync<PutResponse>("m1", "KV/Put", put)).Header.Revision);
    }

    public void Dispose() => _folder.Dispose();

    /// <returns>The ID of a lease with a TTL of ten minutes.</returns>
    private async Task<long> FollowSealedSourceAsync(string dataDirectory)
    {
        await using NodeProcess source = await NodeProcess.StartAsync(NodeProgram.Ours, new(_folder["source"]));
        await using var archiver = new ArchiverProcess([$"--endpoints={source.Url}", $"--to={Url}", "--compress"]);
        await archiver.UntilAsync(revision: 1);
        await using var standby = new ArchiverProcess([$"--from={Url}", $"--data-dir={dataDirectory}"], follows: true);
        using var client = new ApiClient(source.Url);
        var grant = new LeaseGrantRequest { TTL = 600 };
        long lease = (await client.CallAsync<LeaseGrantResponse>("Lease/LeaseGrant", grant)).ID;
        (await ArchiveAsync("seal", Seal, $"--endpoints={source.Url}")).MustSucceed();
        Assert.False((bool?)(await standby.UntilAsync(status => status["seal"] is not null))["isEncrypted"]);
        await standby.MustStopCleanlyAsync();
        return lease;
    }

    private async Task<NodeProcess> AddVoterAsync(NodeProcess leader)
    {
        var settings = new NodeSettings(_folder["second"]) { Name = "m2", IsJoining = true };
        settings = settings with { InitialCluster = $"m1={leader.Settings.PeerUrl},m2={settings.PeerUrl}" };
        using var client = new ApiClient(leader.Url);
        var add = new MemberAddRequest { PeerURLs = { settings.PeerUrl }, IsLearner = true };
        ulong id = (await client.CallAsync<MemberAddResponse>("Cluster/MemberAdd", add)).Member.ID;
        NodeProcess learner = await NodeProcess.StartAsync(NodeProgram.Ours, settings);
        try
        {
            // The leader refuses until the learner has caught up.
            ProgramRun vote = await CtlAsync(leader, $"member promote {id:x}");
            for (int attempt = 0; vote.ExitCode != 0 && attempt < 100; attempt++)
                vote = await CtlAsync(leader, $"member promote {id:x}");
            vote.MustSucceed();
            return learner;
        }
        catch
        {
            await learner.DisposeAsync();
            throw;
        }
    }

    private static Task<ProgramRun> ArchiveAsync(params string[] words) =>
        NodeProgram.Ours.RunAsync(["archive", .. words]);

    private static Task<ProgramRun> CtlAsync(NodeProcess node, string line) => NodeProgram.Ours.RunAsync(
        ["etcdctl", $"--endpoints={node.Url}", "--command-timeout=30s", "--dial-timeout=30s", .. line.Split(' ')]);
}
