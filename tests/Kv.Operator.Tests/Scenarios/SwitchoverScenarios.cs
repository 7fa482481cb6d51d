using Etcdserverpb;
using Google.Protobuf;
using Kv.Operator.Api;
using Kv.Operator.Tests.Programs;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Follows docs/backup/two-sites.md with the plugin. Clusters of one namespace stand for the sites.</summary>
[OutsideGate("StandbyCommandTests switches over with real members, and SwitchoverStormTests with the operator.")]
public sealed class SwitchoverScenarios(ScenarioFixture site) : IClassFixture<ScenarioFixture>
{
    private readonly KubectlPlugin _plugin = new(site.KubeconfigPath, site.Space);
    private readonly SnapshotDestination _archive = new();

    [Fact]
    public async Task A_switchover_is_called_off_then_made_and_the_way_back_is_forced()
    {
        _archive.PersistentVolumeClaim = new() { ClaimName = await site.NewClaimAsync("archive") };
        await using ScenarioCluster east = await CreateAsync("east", standby: null);
        await using ScenarioCluster west = await CreateAsync("west", new() { Cluster = "east" });
        string id = (await east.GetAsync()).Status.ClusterId!;
        string[] switchover = ["switchover", "east", "--to-cluster=west", "--yes"];

        await west.ChangeAsync("""{"standby":{"cluster":"nowhere"}}""");
        await west.UntilAsync("miss the archive", now => now.Status.Conditions!.Any(c => c.Reason == "NoArchive"));
        Assert.Contains("holds no archive", await _plugin.ExpectAsync(1, "", switchover), Ordinal);
        await west.ChangeAsync("""{"standby":{"cluster":"east"}}""");
        await UntilPreparedAsync(west);
        await SealAsync(east, west);
        Assert.Contains("east accepts writes", await _plugin.RunAsync([.. switchover, "--call-off"]), Ordinal);
        long last = await PutAsync(east);

        await _plugin.RunAsync(switchover);
        Assert.Equal(last + 1, await PutAsync(west));
        await west.UntilAsync("mark the source", now => ScenarioCluster.IsTrue(now, "SourceNotified"));
        await east.UntilAsync("sleep", now => ScenarioCluster.IsTrue(now, "Hibernated"));

        await site.Kubectl.RunAsync("delete", "kvc/east", "-n", site.Space);
        await using ScenarioCluster back = await CreateAsync("east", new() { Cluster = "west", SetAside = id });
        await _plugin.RunAsync("promote", "east", "--force", "--yes");
        Assert.True(await PutAsync(back) > last + 1_000_000);
        Assert.Equal("data-east-0", Assert.Single((await back.GetAsync()).Status.OldVolumes!).Name);
        await west.UntilAsync("be replaced", now => now.Status.Conditions!.Any(c => c.Reason == "Replaced"));
    }

    [Fact]
    public async Task An_operator_without_seals_neither_lifts_one_nor_forms_a_cluster_from_a_standby()
    {
        Assert.SkipWhen(ScenarioFixture.IsForeign, "It replaces the operator's rights, which other tests share.");
        _archive.PersistentVolumeClaim = new() { ClaimName = await site.NewClaimAsync("archive") };
        await using ScenarioCluster north = await CreateAsync("north", standby: null);
        await using ScenarioCluster south = await CreateAsync("south", new() { Cluster = "north" });
        await SealAsync(north, south);
        try
        {
            await site.InstallAsync(await ReleaseBuild.PreviousAsync("b47c1ac7"), ReleaseBuild.Current);
            await north.UntilAsync("wait", now => now.Status.Conditions!.Any(each => each.Reason == "Corrupt"));
            await south.UntilAsync("wait", now => now.Status.Conditions!.Any(each => each.Reason == "DataLost"));
            Assert.Empty(south.Pods);
        }
        finally
        {
            await site.InstallAsync(ReleaseBuild.Current);
        }

        await north.UntilAsync("be sealed", now => now.Status.Conditions!.Any(each => each.Reason == "Sealed"));
        await _plugin.RunAsync("switchover", "north", "--to-cluster=south", "--call-off");
        Assert.Equal(2, await PutAsync(north));
    }

    internal static Task UntilPreparedAsync(ScenarioCluster standby, TimeSpan? within = null) => standby.UntilAsync(
        "follow", now => ScenarioCluster.IsTrue(now, "Following") && ScenarioCluster.IsTrue(now, "Promotable"), within);

    private static async Task<long> PutAsync(ScenarioCluster cluster) => (await cluster.AskAsync(
        calls => new KV.KVClient(calls).PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("a") }),
        ScenarioCluster.WaitTimeout)).Header.Revision;

    /// <summary>Seals by hand for a plan that is never confirmed, so that the standby cannot be faster.</summary>
    private async Task SealAsync(ScenarioCluster source, ScenarioCluster standby)
    {
        string manifest = $$"""
            { "apiVersion": "kvoperator.io/v1", "kind": "KvRestore", "metadata": { "name": "{{standby.Name}}" },
              "spec": { "cluster": "{{standby.Name}}", "from": { "standby": { "mode": "Switchover" } } } }
            """;
        await site.Kubectl.RunWithAsync(manifest, "create", "-n", site.Space, "-f", "-");
        string request = "";
        await site.UntilAsync("a plan", async () => (request = await site.Kubectl.RunAsync(
            "get", $"kvr/{standby.Name}", "-n", site.Space, "-o", "jsonpath={.status.plan.sealRequest}")) != "");
        await source.AnnotateAsync(Names.Seal, request);
        await source.UntilAsync("be sealed", now => now.Status.Seal?.Step == SealStep.Sealed);
    }

    private async Task<ScenarioCluster> CreateAsync(string name, StandbySpec? standby)
    {
        standby?.Destination = _archive;
        ScenarioCluster cluster = await ScenarioCluster.CreateNamedAsync(site, name, spec =>
        {
            (spec.Replicas, spec.Standby, spec.Storage.Retention.WhenDeleted) = (1, standby, VolumeRetention.Retain);
            spec.Archive = new ArchiveSpec { Destination = _archive, IntervalSeconds = 2, VerifyEvery = "never" };
        });
        await (standby is null
            ? cluster.UntilAsync("be archived", now => ScenarioCluster.IsTrue(now, "ArchiveReady"))
            : UntilPreparedAsync(cluster));
        return cluster;
    }
}
