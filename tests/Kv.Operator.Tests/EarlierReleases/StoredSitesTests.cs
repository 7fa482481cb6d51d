using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using k8s.Models;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.RealNodes;
using Kv.Operator.Tests.Scenarios;
using Kv.Sandbox.Json;

namespace Kv.Operator.Tests.EarlierReleases;

/// <summary>This build continues three sites that a release has made with its production values. A switchover has
/// replaced east with west, and south is the standby of west.</summary>
public sealed class StoredSitesTests
{
    /// <summary>Standbys came with the fifth release.</summary>
    public static TheoryData<string> WithStandby => [.. StoredRelease.Commits.Skip(4)];

    [Theory]
    [MemberData(nameof(WithStandby))]
    public async Task The_replaced_source_stays_sealed_and_the_standby_follows_the_upgraded_one(string commit)
    {
        using var release = new StoredRelease($"{commit}-sites");
        await using var site = new ScenarioFixture { Space = release.Space };
        await site.InitializeAsync();
        await site.Operator.KillAsync();
        await release.LoadAsync(site, isLeftOut: each => each.Text("kind") == "Pod" || HasShortLivedCertificate(each));
        await using var east = new ScenarioCluster(site, "east");
        await using var west = new ScenarioCluster(site, "west");
        await using var south = new ScenarioCluster(site, "south");

        // The members of a replaced source went on running in the first release with standbys. Later ones stop them.
        bool hasEastStopped = StoredPodsOf(east, release).Length == 0;
        if (!hasEastStopped)
            await ForgetMarkAsync(east);
        await south.ChangeAsync($$"""{"version":"{{Releases.Current}}","replicas":1}""");
        site.Operator.Start();

        if (!hasEastStopped)
            await MustReturnWithStoredTemplatesAsync(east, release);
        await MustReturnWithStoredTemplatesAsync(west, release);
        await west.ChangeAsync($$"""{"version":"{{Releases.Current}}"}""");
        if (!hasEastStopped)
            await MustBeSealedAndReplacedAsync(east, release.AnswersAt("snapshot"));
        await west.UntilAsync("run this build", now => ScenarioCluster.IsReady(now) &&
            now.Status.Image == $"kv-node:{Releases.Current}" && now.Status.Upgrade is null);
        await StoredByReleaseTests.MustAnswerAsync(west, [], release.AnswersAt("end"));

        await MustTakeOverAsync(west, south, release);
        if (hasEastStopped)
            await MustStayStoppedUntilForcedAsync(east, release.AnswersAt("snapshot"));
    }

    /// <summary>These expire after 90 days, so the operator must issue them again from the stored CA.</summary>
    private static bool HasShortLivedCertificate(JsonObject stored) => stored["data"]?["tls.crt"] is not null &&
        !BackupTool.NameOf(stored).EndsWith("-ca", StringComparison.Ordinal);

    /// <summary>Only the mark in the archive can then make the cluster report it again.</summary>
    private static Task<string> ForgetMarkAsync(ScenarioCluster cluster) => cluster.Site.Kubectl.RunAsync(
        "patch", $"kvc/{cluster.Name}", "-n", cluster.Site.Space, "--subresource=status", "--type=merge",
        """--patch={"status":{"archive":{"replaced":null}}}""");

    private static async Task TrustAsync(ScenarioCluster cluster)
    {
        ScenarioFixture site = cluster.Site;
        string name = $"{cluster.Name}-user-root-tls";
        await site.UntilAsync(name, async () => await site.Client.GetAsync<V1Secret>(name, site.Space) is not null);
        cluster.Trust = await EtcdTrust.ReadAsync(site, name);
    }

    private static JsonObject[] StoredPodsOf(ScenarioCluster cluster, StoredRelease release) =>
        [.. release.ObjectsOf("Pod").Where(pod => pod.Text("metadata", "labels", Names.Cluster) == cluster.Name)];

    private static async Task MustReturnWithStoredTemplatesAsync(ScenarioCluster cluster, StoredRelease release)
    {
        const string Hash = "kvoperator.io/template-hash";
        string[] stored =
        [
            .. StoredPodsOf(cluster, release)
                .Select(pod => $"{BackupTool.NameOf(pod)} {pod.Text("metadata", "annotations", Hash)}"),
        ];
        await TrustAsync(cluster);

        await cluster.UntilPodsAsync("serve", pods => pods.Count(ScenarioCluster.IsServing) == stored.Length);

        Assert.NotEmpty(stored);
        Assert.Equivalent(stored, cluster.Pods.Select(pod => $"{pod.Name()} {pod.GetAnnotation(Hash)}"), strict: true);
    }

    private static async Task MustBeSealedAndReplacedAsync(ScenarioCluster east, JsonNode expected)
    {
        V1KvCluster replaced = await east.UntilAsync("see the mark", now => now.Status.Archive?.Replaced == true);
        Assert.Equal(SealStep.Sealed, replaced.Status.Seal?.Step);
        var client = new KV.KVClient(east.Channels.For(east.Serving()[0]));
        RpcException refusal = await Assert.ThrowsAsync<RpcException>(
            async () => await client.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("/refused") }));
        Assert.Contains("sealed", refusal.Status.Detail, StringComparison.Ordinal);
        await StoredByReleaseTests.MustAnswerAsync(east, [], expected);
    }

    /// <summary>Checks that this build has not woken a source that stopped itself under the earlier release. Then lifts
    /// the seal by force, because only a running member can show that the source's volume still has its keys.</summary>
    private static async Task MustStayStoppedUntilForcedAsync(ScenarioCluster east, JsonNode expected)
    {
        V1KvCluster stopped = await east.UntilAsync("have a status", now => now.Status.Seal is not null);
        Assert.Equal(SealStep.Sealed, stopped.Status.Seal!.Step);
        Assert.Equal(HibernationSteps.Asleep, stopped.Status.Hibernation?.Step);
        Assert.True(stopped.Status.Archive?.Replaced);
        Assert.Empty(east.Pods);

        await east.Site.Kubectl.RunAsync(
            "annotate", $"kvc/{east.Name}", "-n", east.Site.Space, $"{Names.Unseal}=force-{stopped.Status.Seal.Id}");

        await TrustAsync(east);
        await east.UntilPodsAsync("serve", pods => pods.Any(ScenarioCluster.IsServing));
        await StoredByReleaseTests.MustAnswerAsync(east, [], expected);
    }

    /// <summary>Asks the pod, because the revision in the KvCluster's status lags by up to a minute.</summary>
    private static async Task UntilReplayedAsync(ScenarioFixture site, long revision)
    {
        V1Pod? pod = await site.Client.GetAsync<V1Pod>("south-standby", site.Space);
        Uri status = new UriBuilder("http", pod!.Status.PodIP, ClusterLayout.MetricsPort, "status").Uri;
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await site.UntilAsync(
            "the standby to replay the write",
            async () => (long?)JsonNode.Parse(await http.GetStringAsync(status))!["revision"] >= revision);
    }

    /// <summary>A standby that starts over names its database differently.</summary>
    private static async Task MustTakeOverAsync(ScenarioCluster west, ScenarioCluster south, StoredRelease release)
    {
        ScenarioFixture site = west.Site;
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("/new"), Value = ByteString.CopyFromUtf8("yes") };
        PutResponse written =
            await west.AskAsync(calls => new KV.KVClient(calls).PutAsync(put), ScenarioCluster.WaitTimeout);
        await SwitchoverScenarios.UntilPreparedAsync(south);
        await UntilReplayedAsync(site, written.Header.Revision);
        static string[] DatabasesIn(string volume) =>
            [.. new DirectoryInfo($"{volume}/data.standby").GetFiles("*.db").Select(file => file.Name)];
        Assert.Equal(
            Assert.Single(DatabasesIn(release["data-south-0"])),
            Assert.Single(DatabasesIn(await site.VolumeOfAsync("data-south-0"))));

        var plugin = new KubectlPlugin(site.KubeconfigPath, site.Space);
        await plugin.RunAsync("promote", "south", "--drill", "--yes");

        await TrustAsync(south);
        await south.UntilPodsAsync("serve", pods => pods.Any(ScenarioCluster.IsServing));
        Assert.Equal(
            release.AnswersAt("end")["kvs"]!.AsArray().Select(each => $"{each}")
                .Append($"{put.Key.ToBase64()} {put.Value.ToBase64()}").Order(StringComparer.Ordinal),
            (await StoredByReleaseTests.ReadAllAsync(south.Channels.For(south.Serving()[0]), []))
                .Order(StringComparer.Ordinal));
    }
}
