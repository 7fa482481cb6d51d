using Kv.Files;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using static Kv.Interop.Tests.Clusters.Damage;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Damages the WAL of a running member.</summary>
public sealed class LogRewriteTests
{
    [Fact]
    public async Task A_leader_replaces_its_log_under_load_and_etcd_starts_from_the_new_one()
    {
        await using TestCluster cluster = await StartAsync("ours etcd ours");
        await cluster.StopAsync("m1");
        await cluster.RestartAsync("m1", NodeProgram.Ours, ["--data-check-time=200ms"]);
        await cluster.LeadAsync("m1");
        await using var writer = new SteadyWriter("steady/", () => [.. cluster.Nodes.Values]);
        string log = Directory.GetFiles(Path.Combine(cluster.DirectoryOf("m1"), "member", "wal"), "*.wal").Single();

        DiskDamage.Replace(new RealDisk(), log, True, False);
        await MustSayAsync(cluster.Nodes["m1"], "replaced the damaged WAL");
        await writer.MoreAsync(50, ProgramRun.TimeMax);
        await cluster.StopAsync("m1");
        await cluster.RestartAsync("m1", NodeProgram.Etcd35, []);

        await writer.MustAllBeAtAsync(cluster.Nodes["m1"]);
    }
}
