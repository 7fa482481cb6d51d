using System.Text.Json.Nodes;
using Etcdserverpb;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.EarlierReleases;

/// <summary>Follows docs/operate/upgrade.md from the previous release to this build, and back. That release's own
/// operator, CRDs, rights and node create the clusters. The test has a Kubernetes of its own, because it replaces the
/// CRDs.</summary>
[Kubernetes(KubernetesAttribute.Own)]
[OutsideGate("StoredByReleaseTests continues the cluster of each release, and ReleaseTests simulates upgrades.")]
public sealed class ReleaseUpgradeScenarios(ScenarioFixture site, ITestOutputHelper output)
    : IClassFixture<ScenarioFixture>
{
    /// <summary>The image tag of the previous release. Its release number can be the same as this build's.</summary>
    private const string PreviousTag = "3.7.1";

    private const int WritesPerStep = 100;

    [Theory]
    [Seeds(1)]
    public async Task An_upgrade_from_the_previous_release_and_its_rollback_lose_no_write(int seed)
    {
        Assert.SkipWhen(ScenarioFixture.IsForeign, "The test would replace the CRDs of this Kubernetes.");
        ReleaseBuild previous = await InstallPreviousAsync();
        string claim = await site.NewClaimAsync("backups");
        await using ScenarioCluster cluster = await CreateWithTlsAndArchiveAsync(claim);
        await using ScenarioCluster shared = await CreateWithUserAsync();
        await using ScenarioCluster clients = await CreateAsync("clients", spec => spec.Tls = new() { Client = new() });
        await using ScenarioCluster peers = await CreateAsync("peers", spec => spec.Tls = new() { Peer = new() });
        ScenarioCluster[] all = [cluster, shared, clients, peers];
        await Task.WhenAll(all.Select(each => each.UntilAsync("be ready", ScenarioCluster.IsReady)));
        await cluster.UntilAsync("archive its log", current => ScenarioCluster.IsTrue(current, "ArchiveReady"));
        cluster.Trust = await EtcdTrust.ReadAsync(site, $"{cluster.Name}-user-tls");
        await cluster.UntilReadyAsync();
        await UserClient.UntilAsync(site, "shop");
        UserClient shop = await UserClient.OfAsync(shared, "shop");
        await MustRunAsync(cluster, previous);
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed);

        await ReplaceOperatorAsync(ReleaseBuild.Current, load, all);
        await MustKeepUserAsync(shared, shop, "/upgraded/");
        await ChangeVersionAsync(cluster, load, Releases.Current, ReleaseBuild.Current);
        await ChangeVersionAsync(cluster, load, PreviousTag, previous);
        await peers.ChangeAsync("""{"tlsProtection":true}""");
        await ReplaceOperatorAsync(previous, load, all);
        Assert.True((await peers.GetAsync()).Spec.TlsProtection);
        await MustKeepUserAsync(shared, shop, "/rolled-back/");

        output.WriteLine(await load.MustHoldAsync());
        await MustRestoreAsync(cluster, claim, previous);
        await MustRestoreAsync(cluster, claim, ReleaseBuild.Current);
    }

    [Fact]
    public async Task An_open_cluster_and_a_closed_one_keep_their_clients_and_both_end_with_a_closed_peer_port()
    {
        Assert.SkipWhen(ScenarioFixture.IsForeign, "The test would replace the CRDs of this Kubernetes.");
        await InstallPreviousAsync();
        await using ScenarioCluster open = await CreateAsync("open", spec => spec.Replicas = 3);
        await using ScenarioCluster closed = await CreateAsync("closed", spec =>
        {
            spec.Replicas = 3;
            spec.Tls = new TlsSpec { Client = new() { RequireClientCertificate = true }, Peer = new() };
            spec.NetworkPolicy = new NetworkPolicySpec { Enabled = true };
        });
        await closed.UntilAsync("be ready", ScenarioCluster.IsReady);
        closed.Trust = await EtcdTrust.ReadAsync(site, $"{closed.Name}-user-tls");
        await Task.WhenAll(open.UntilReadyAsync(), closed.UntilReadyAsync());
        await using ScenarioLoad plainWriter = await ScenarioLoad.StartAsync(open, seed: 1);
        await using ScenarioLoad tlsWriter = await ScenarioLoad.StartAsync(closed, seed: 2);

        await ReplaceOperatorAsync(ReleaseBuild.Current, plainWriter, [open, closed]);
        await closed.ChangeAsync($$"""{"version":"{{Releases.Current}}","tls":null,"networkPolicy":null}""");
        await open.ChangeAsync($$"""{"version":"{{Releases.Current}}"}""");

        (ScenarioCluster, string)[] expected = [(open, "ClientPortOpen"), (closed, "CredentialsRequired")];
        foreach ((ScenarioCluster each, string reason) in expected)
        {
            V1KvCluster done = await each.UntilAsync(
                "run the new release with TLS between its members",
                now => ScenarioCluster.IsReady(now) && now.Status.Release == Releases.Current &&
                    now.Status.Tls!.Peer!.Mode == TlsModes.Tls,
                3 * ScenarioCluster.WaitTimeout);
            Assert.Equal(reason, done.Status.Conditions!.Single(condition => condition.Type == "Open").Reason);
        }

        Assert.NotNull(await site.Client.GetAsync<V1NetworkPolicy>(closed.Name, site.Space));
        foreach (ScenarioLoad writer in new[] { plainWriter, tlsWriter })
        {
            await writer.MoreAsync(WritesPerStep, ScenarioCluster.WaitTimeout);
            output.WriteLine(await writer.MustHoldAsync());
        }
    }

    private static string[] PodUidsOf(ScenarioCluster[] clusters) =>
        [.. clusters.SelectMany(each => each.Pods).Select(pod => pod.Uid()).Order(StringComparer.Ordinal)];

    /// <summary>Checks the members' processes, and the release that the status reports for them.</summary>
    private static async Task MustRunAsync(ScenarioCluster cluster, ReleaseBuild release)
    {
        string number = (await release.RunNodeAsync("--version")).Trim().Split(' ')[^1];
        Assert.All((await cluster.GetAsync()).Status.Members!, line => Assert.Equal(number, line.Release));
        Assert.All(cluster.Pods, pod => Assert.Equal(
            release.Node,
            File.ReadAllText($"/proc/{ScenarioCluster.ProcessOf(pod)}/cmdline").Split('\0')[0]));
    }

    private async Task<ReleaseBuild> InstallPreviousAsync()
    {
        ReleaseBuild previous = await ReleaseBuild.PreviousAsync();
        site.Images.Add($"kv-node:{PreviousTag}", previous.Node);
        await site.InstallAsync(previous);
        return previous;
    }

    private Task<ScenarioCluster> CreateAsync(string word, Action<KvClusterSpec> change) =>
        ScenarioCluster.CreateAsync(site, word, spec =>
        {
            (spec.Version, spec.Replicas) = (PreviousTag, 1);
            change(spec);
        });

    private Task<ScenarioCluster> CreateWithTlsAndArchiveAsync(string claim) =>
        CreateAsync("release", spec =>
        {
            var destination = new SnapshotDestination { PersistentVolumeClaim = new() { ClaimName = claim } };
            spec.Replicas = 3;
            spec.Tls = new TlsSpec { Client = new() { RequireClientCertificate = true }, Peer = new() };
            spec.Upgrade = new() { Destination = destination };
            spec.Archive = new() { Destination = destination, IntervalSeconds = 1, VerifyEvery = "never" };
        });

    private async Task<ScenarioCluster> CreateWithUserAsync()
    {
        ScenarioCluster cluster = await CreateAsync("shared", spec => spec.Auth = new AuthSpec { Enabled = true });
        await GrantAsync(cluster, "/created/");
        return cluster;
    }

    private Task<string> GrantAsync(ScenarioCluster cluster, string prefix) => site.Kubectl.RunWithAsync(
        $$"""
        apiVersion: kvoperator.io/v1
        kind: KvUser
        metadata: { name: shop, namespace: {{site.Space}} }
        spec: { cluster: {{cluster.Name}}, permissions: [{ prefix: {{prefix}}, access: ReadWrite }] }
        """,
        "apply", "--server-side", "-f", "-");

    /// <summary>The running operator manages the user, and the password that the client has still works.</summary>
    private async Task MustKeepUserAsync(ScenarioCluster cluster, UserClient user, string prefix)
    {
        await GrantAsync(cluster, prefix);
        await UserClient.UntilAsync(site, "shop");
        Assert.True(await user.CanWriteAsync($"{prefix}key"));
    }

    private async Task ReplaceOperatorAsync(ReleaseBuild release, ScenarioLoad load, ScenarioCluster[] clusters)
    {
        string[] before = PodUidsOf(clusters);

        await site.InstallAsync(release, definitions: ReleaseBuild.Current);
        await Task.WhenAll(clusters.Select(each => each.UntilReconciledAgainAsync()));
        await load.MoreAsync(WritesPerStep, ScenarioCluster.WaitTimeout);

        Assert.Equal(before, PodUidsOf(clusters));
    }

    private async Task ChangeVersionAsync(ScenarioCluster cluster, ScenarioLoad load, string tag, ReleaseBuild release)
    {
        await cluster.ChangeAsync($$"""{"version":"{{tag}}"}""");
        await cluster.UntilAsync($"start the change to {tag}", current => current.Status.Upgrade?.To == tag);
        V1KvCluster ready = await cluster.UntilReadyAsync();
        await load.MoreAsync(WritesPerStep, ScenarioCluster.WaitTimeout);
        await load.MustAgreeNowAsync();

        V1KvSnapshot snapshot = await site.UntilOverAsync($"{cluster.Name}-before-{tag}");
        Assert.True(SnapshotReport.IsGood(snapshot), snapshot.Status.Message);
        Assert.All(cluster.Pods, pod => Assert.True(pod.CreationTimestamp() >= snapshot.Status.CompletedAt));
        Assert.Null(ready.Status.Upgrade);
        await MustRunAsync(cluster, release);
    }

    /// <summary>Both releases have written to the archive. It must be one timeline that leads to the cluster's hash.
    /// </summary>
    private async Task MustRestoreAsync(ScenarioCluster cluster, string claim, ReleaseBuild release)
    {
        HashKVResponse live = await cluster.AskAsync(
            member => new Maintenance.MaintenanceClient(member).HashKVAsync(new()), ScenarioCluster.WaitTimeout);
        await cluster.UntilAsync(
            "archive its last write", current => current.Status.Archive!.UntilRevision >= live.Header.Revision);

        JsonNode restored = JsonNode.Parse(await release.RunNodeAsync(
            "archive", "restore", "--dry-run", "--timeline=1", $"--to-revision={live.Header.Revision}",
            $"--from=file://{await site.VolumeOfAsync(claim)}/{cluster.Name}.archive"))!;
        Assert.Equal(live.Hash, (uint)restored["hash"]!);
    }
}
