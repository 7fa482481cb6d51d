using Kv.Files;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using static Kv.Interop.Tests.Clusters.Damage;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Damages the log of a stopped member.</summary>
public sealed class LostLogTests
{
    private const string Last = "the last write";

    [Fact]
    public async Task A_sole_member_needs_a_person_only_if_it_may_have_lost_a_write()
    {
        await using TestCluster cluster = await StartAsync("ours");
        await cluster.StopAsync("m1");
        DiskDamage.Replace(new RealDisk(), SegmentOf(cluster, "m1"), True, False);

        await cluster.RestartAsync("m1");
        await MustSayAsync(cluster.Nodes["m1"], "no entry or vote was lost");
        long revision = (await PutAsync(cluster, "m1", "b", Last)).Header.Revision;
        await cluster.StopAsync("m1");
        DiskDamage.Replace(new RealDisk(), SegmentOf(cluster, "m1"), Last, "the lost write");

        await using (NodeProcess ended = await cluster.RestartToFailAsync("m1"))
            Assert.Contains("kv-node data accept", ended.Output, StringComparison.Ordinal);
        (await NodeProgram.Ours.RunAsync("data", "accept", cluster.DirectoryOf("m1"))).MustSucceed();
        await cluster.RestartAsync("m1", NodeProgram.Etcd35);
        Assert.Equal(revision + 1, (await PutAsync(cluster, "m1", "c", "goes on")).Header.Revision);
    }

    [Theory]
    [InlineData("emptied")]
    [InlineData("deleted")]
    public async Task A_member_without_its_log_returns_only_once_the_others_have_a_quorum(string fault)
    {
        await using TestCluster cluster = await StartAsync("ours ours ours");
        await cluster.StopAsync("m2");
        long revision = (await PutAsync(cluster, "m1", "b", Last)).Header.Revision;
        await cluster.StopAsync("m3");
        await cluster.StopAsync("m1");
        await File.WriteAllBytesAsync(SegmentOf(cluster, "m3"), []);
        if (fault == "deleted")
        {
            Directory.Delete(Path.GetDirectoryName(SegmentOf(cluster, "m3"))!, recursive: true);
            (await NodeProgram.Ours.RunAsync("data", "rejoin", "--data-dir", cluster.DirectoryOf("m3"))).MustSucceed();
        }

        await using NodeProcess behind = cluster.Launch("m2");
        await using NodeProcess waiting = cluster.Launch("m3");
        await MustSayAsync(waiting, fault == "deleted" ? "will retry" : "the other members have no quorum");
        await cluster.RestartAsync("m1");

        await MustSayAsync(waiting, "ready to serve client requests");
        Assert.Equal(revision, (await cluster.StatusAsync("m1")).Header.Revision);
    }

    [Fact]
    public async Task A_member_whose_whole_directory_is_older_learns_it_from_its_leader()
    {
        await using TestCluster cluster = await StartAsync("ours ours ours");
        await cluster.StopAsync("m3");
        string[] files = [SegmentOf(cluster, "m3"), cluster.DatabaseOf("m3")];
        using var older = new TempDirectory();
        Array.ForEach(files, file => File.Copy(file, older[Path.GetFileName(file)]));
        await cluster.RestartAsync("m3");
        await PutAsync(cluster, "m3", "b", Last);
        await cluster.StopAsync("m3");
        Array.ForEach(files, file => File.Copy(older[Path.GetFileName(file)], file, overwrite: true));

        await cluster.RestartAsync("m3");

        await MustRepairAsync(cluster, "m3");
        await cluster.MustAgreeAsync();
    }

    [Fact]
    public async Task A_member_without_a_database_needs_no_quorum_once_its_log_is_accepted()
    {
        await using TestCluster cluster = await StartAsync("ours ours ours");
        await cluster.StopAsync("m2");
        await cluster.StopAsync("m3");
        await File.WriteAllBytesAsync(cluster.DatabaseOf("m3"), new byte[1 << 16]);

        (await NodeProgram.Ours.RunAsync("data", "accept", "--log-only", cluster.DirectoryOf("m3"))).MustSucceed();
        await cluster.RestartAsync("m3");

        await MustRepairAsync(cluster, "m3");
    }

    [Fact]
    public async Task A_sole_member_heals_after_its_old_segments_were_deleted()
    {
        await using TestCluster cluster = await StartAsync("ours");
        string first = SegmentOf(cluster, "m1");
        for (int megabyte = 0; megabyte < 65; megabyte++)
            await PutAsync(cluster, "m1", "large", new string('x', 1_000_000));
        long revision = (await PutAsync(cluster, "m1", "b", Last)).Header.Revision;
        await cluster.StopAsync("m1");
        File.Delete(first);

        await cluster.RestartAsync("m1");

        await MustSayAsync(cluster.Nodes["m1"], "no entry or vote was lost");
        Assert.Equal(revision, (await cluster.StatusAsync("m1")).Header.Revision);
    }

    [Fact]
    public async Task Etcd_refuses_a_log_that_was_declared_lost_until_it_is_accepted()
    {
        await using TestCluster cluster = await StartAsync("ours");
        NodeSettings settings = cluster.Nodes["m1"].Settings;
        await cluster.StopAsync("m1");
        (await NodeProgram.Ours.RunAsync("data", "rejoin", "--data-dir", cluster.DirectoryOf("m1"))).MustSucceed();

        await using (NodeProcess ended = await NodeProcess.StartToFailAsync(NodeProgram.Etcd35, settings))
            Assert.Contains("crc mismatch", ended.Output, StringComparison.Ordinal);

        (await NodeProgram.Ours.RunAsync("data", "accept", cluster.DirectoryOf("m1"))).MustSucceed();
        await cluster.RestartAsync("m1", NodeProgram.Etcd35);
        await PutAsync(cluster, "m1", "b", "goes on");
    }

    [Fact]
    public async Task A_member_stops_and_keeps_its_writes_if_the_others_have_gone_back()
    {
        await using TestCluster cluster = await StartAsync("ours ours ours");
        List<string> files = [];
        foreach (string name in (string[])["m2", "m3"])
        {
            await cluster.StopAsync(name);
            string[] own = [SegmentOf(cluster, name), cluster.DatabaseOf(name)];
            Array.ForEach(own, file => File.Copy(file, file + ".older"));
            files.AddRange(own);
            await cluster.RestartAsync(name);
        }

        await PutAsync(cluster, "m1", "b", Last);
        foreach (string name in (string[])["m2", "m3", "m1"])
            await cluster.StopAsync(name);
        files.ForEach(file => File.Move(file + ".older", file, overwrite: true));

        await using NodeProcess second = cluster.Launch("m2");
        await cluster.RestartAsync("m3");
        await using NodeProcess ahead = cluster.Launch("m1");

        await MustSayAsync(ahead, "its database has entries that the cluster lacks");
        Assert.True(Holds(cluster, "m1", "db", Last));
    }

    private static string SegmentOf(TestCluster cluster, string name) =>
        Directory.GetFiles(Path.Combine(cluster.DirectoryOf(name), "member", "wal"), "*.wal").Single();
}
