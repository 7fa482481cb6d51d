using Etcdserverpb;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Interop.Tests.Processes;
using Kv.Store;
using Kv.Testing;
using static Kv.Interop.Tests.Clusters.Damage;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Starts members on databases that are wrong, or only suspected.</summary>
public sealed class StartupRepairTests
{
    [Fact]
    public async Task A_member_that_lacks_a_role_is_found_and_repairs_itself()
    {
        await using TestCluster cluster = await StartAsync("ours ours ours");
        await cluster.AskAsync<AuthRoleAddResponse>("m3", "Auth/RoleAdd", new AuthRoleAddRequest { Name = "reader" });
        await cluster.StopAsync("m3");
        using (var pages = PageFile.Open(new RealDisk(), cluster.DatabaseOf("m3"), new PageFileOptions()))
        {
            using WriteTransaction write = pages.BeginWrite();
            Assert.True(write.CreateBucketIfMissing("authRoles"u8).Delete("reader"u8));
            write.Commit();
        }

        await cluster.RestartAsync("m3");

        await MustRepairAsync(cluster, "m3");
        await cluster.AskAsync<AuthRoleGetResponse>("m3", "Auth/RoleGet", new AuthRoleGetRequest { Role = "reader" });
    }

    [Fact]
    public async Task A_peers_newer_snapshot_can_be_installed_and_a_restore_keeps_its_checksum()
    {
        await using TestCluster cluster = await StartAsync("ours ours ours");
        await cluster.StopAsync("m3");
        cluster.ChangeOnDisk("m3", True, False);
        await PutAsync(cluster, "m1", "b", "newer");
        (NodeProgram ours, string file) = (NodeProgram.Ours, Path.Combine(cluster.DirectoryOf("m1"), "backup"));
        (await ours.RunAsync("etcdctl", "--endpoints", cluster.Nodes["m1"].Endpoint, "snapshot", "save", file))
            .MustSucceed();

        (await ours.RunAsync("data", "install", file, "--data-dir", cluster.DirectoryOf("m3"))).MustSucceed();
        (await ours.RunAsync("snapshot", "restore", file, "--data-dir", $"{file}.etcd")).MustSucceed();

        await cluster.RestartAsync("m3");
        await cluster.MustAgreeAsync();
        Assert.DoesNotContain("repairing the database", cluster.Nodes["m3"].Output, StringComparison.Ordinal);
        Assert.True(StoreSnapshot.Read(new RealDisk(), $"{file}.etcd/member/snap/db", store => store.CheckRows()));
    }

    [Fact]
    public async Task A_member_that_waits_for_a_database_answers_its_probes()
    {
        await using TestCluster cluster = await StartAsync("ours ours");
        string metrics = $"http://{Loopback.NextAddress()}";
        var settings = cluster.Nodes["m2"].Settings with { Extra = [$"--listen-metrics-urls={metrics}"] };
        await cluster.StopAsync("m2");
        await cluster.StopAsync("m1");
        cluster.ChangeOnDisk("m2", True, False);
        using var http = new HttpClient();

        await using var waiting = NodeProcess.Launch(NodeProgram.Ours, settings);
        await MustSayAsync(waiting, "failed to fetch a database from a peer; will retry");

        Assert.EndsWith("ok\n", await GetAsync("livez"), StringComparison.Ordinal);
        Assert.Contains("kv_node_start_bytes{phase=", await GetAsync("metrics"), StringComparison.Ordinal);
        await cluster.RestartAsync("m1");
        await MustSayAsync(waiting, "ready to serve client requests");
        Assert.Contains("Started", await GetAsync("startup"), StringComparison.Ordinal);

        Task<string> GetAsync(string path) => http.GetStringAsync(new Uri($"{metrics}/{path}"));
    }

    [Fact]
    public async Task The_fatal_line_ends_with_the_reason()
    {
        await using TestCluster cluster = await StartAsync("ours");
        await cluster.StopAsync("m1");
        string wal = Path.Combine(cluster.DirectoryOf("m1"), "member", "wal");

        cluster.ChangeOnDisk("m1", True, False);
        await MustExitAsync("DatabaseDamaged");
        DiskDamage.Replace(new RealDisk(), Directory.GetFiles(wal, "*.wal").Single(), True, False);
        await MustExitAsync("LogDamaged");
        Directory.Delete(wal, recursive: true);
        await MustExitAsync("EntriesLost");

        async Task MustExitAsync(string reason)
        {
            await using NodeProcess ended = await cluster.RestartToFailAsync("m1");
            Assert.EndsWith($"\"exit-reason\":\"{reason}\"}}", ended.Output.TrimEnd(), StringComparison.Ordinal);
        }
    }
}
