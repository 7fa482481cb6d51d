using Etcdserverpb;
using Google.Protobuf;
using Kv.Kubernetes;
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
        await _plugin.RunAsync("standby", "east", "--to-cluster=west", "--yes");
        await using var west = new ScenarioCluster(site, "west");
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
        await UntilStoppedAsync(east);

        await _plugin.RunAsync("standby", "west", "--to-cluster=east", "--yes");
        Assert.Equal("data-east-0", Assert.Single((await east.GetAsync()).Status.OldVolumes!).Name);
        await _plugin.RunAsync("promote", "east", "--force", "--yes");
        Assert.True(await PutAsync(east) > last + 1_000_000);
        await UntilStoppedAsync(west);
        await east.UntilAsync("be archived", now => ScenarioCluster.IsTrue(now, "ArchiveReady"));
        Assert.Contains("No writes are missing.", await _plugin.RunAsync("lost-writes", "east"), Ordinal);

        // The way back without the plugin.
        string id = (await west.GetAsync()).Status.ClusterId!;
        await site.Kubectl.RunAsync("delete", "kvc/west", "-n", site.Space);
        await using ScenarioCluster back = await CreateAsync("west", new() { Cluster = "east", SetAside = id });
        Assert.Equal("data-west-0", Assert.Single((await back.GetAsync()).Status.OldVolumes!).Name);
    }

    [Fact]
    public async Task A_new_standby_keeps_the_copied_CA_and_passwords()
    {
        _archive.PersistentVolumeClaim = new() { ClaimName = await site.NewClaimAsync("archive") };
        await using ScenarioCluster source = await CreateAsync("left", standby: null, spec =>
            (spec.Tls, spec.Auth) = (new() { Client = new() }, new() { Enabled = true }));
        await site.Client.CreateAsync(new V1KvUser
        {
            Metadata = new() { Name = "left-shop", NamespaceProperty = site.Space },
            Spec = new() { Cluster = "left", Permissions = [new() { Prefix = "/shop/", Access = KeyAccess.Read }] },
        });
        string login = await ReadLoginAsync("left-shop");

        await _plugin.RunAsync("standby", "left", "--to-cluster=right", "--yes");

        await using var standby = new ScenarioCluster(site, "right");
        Assert.Contains((await standby.GetAsync()).Status.Conditions!, each => each.Reason == "Prepared");
        Assert.Equal(login, await ReadLoginAsync("right-shop"));
    }

    internal static Task UntilPreparedAsync(ScenarioCluster standby, TimeSpan? within = null) => standby.UntilAsync(
        "follow", now => ScenarioCluster.IsTrue(now, "Following") && ScenarioCluster.IsTrue(now, "Promotable"), within);

    internal static Task<V1KvCluster> UntilStoppedAsync(ScenarioCluster source, TimeSpan? within = null) =>
        source.UntilAsync(
            "stop as replaced",
            now => ScenarioCluster.IsTrue(now, "Hibernated") && now.Status.Archive?.Replaced == true,
            within);

    private static async Task<long> PutAsync(ScenarioCluster cluster) => (await cluster.AskAsync(
        calls => new KV.KVClient(calls).PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("a") }),
        ScenarioCluster.WaitTimeout)).Header.Revision;

    private async Task<string> ReadLoginAsync(string user)
    {
        await site.UntilAsync(
            user, async () => (await site.Client.GetAsync<V1KvUser>(user, site.Space))?.Status.Phase == "Ready");
        return await site.Kubectl.RunAsync(
            "get", $"secret/{user}", "-n", site.Space, "-o", @"jsonpath={.data['username','password','ca\.crt']}");
    }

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

    private async Task<ScenarioCluster> CreateAsync(
        string name, StandbySpec? standby, Action<KvClusterSpec>? change = null)
    {
        standby?.Destination = _archive;
        ScenarioCluster cluster = await ScenarioCluster.CreateNamedAsync(site, name, spec =>
        {
            (spec.Replicas, spec.Standby, spec.Storage.Retention.WhenDeleted) = (1, standby, VolumeRetention.Retain);
            spec.Archive = new ArchiveSpec { Destination = _archive, IntervalSeconds = 2, VerifyEvery = "never" };
            change?.Invoke(spec);
        });
        await (standby is null
            ? cluster.UntilAsync("be archived", now => ScenarioCluster.IsTrue(now, "ArchiveReady"))
            : UntilPreparedAsync(cluster));
        return cluster;
    }
}
