using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Planning;
using Kv.Operator.Tests.RealNodes;
using Kv.Operator.Tests.Scenarios;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Operator.Tests.EarlierReleases;

/// <summary>This build opens what each release has stored, and finds what that release answered.</summary>
public sealed class StoredByReleaseTests
{
    private static readonly string[] WithoutArchive = ["0ce90c7e", "e94ff0af"];

    public static TheoryData<string> All => [.. StoredRelease.Commits];

    public static TheoryData<string> WithArchive => [.. StoredRelease.Commits.Except(WithoutArchive)];

    [Theory]
    [MemberData(nameof(All))]
    public async Task The_catalog_lists_each_snapshot_and_each_restores(string commit)
    {
        using var release = new StoredRelease(commit);
        JsonNode expected = release.AnswersAt("snapshot");

        JsonArray listed =
            (await RunAsync("snapshot", "list", $"--in=file://{release["backups/demo"]}", "-w", "json")).AsArray();

        Assert.Equal(
            release.ObjectsOf("KvSnapshot").Select(each => $"verified {each["status"]!["size"]}").Order(),
            listed.Select(each => $"{each!["state"]} {each["size"]}").Order());
        foreach ((int number, JsonNode? entry) in listed.Index())
        {
            Assert.Equal($"{expected["revision"]}", $"{entry!["revision"]}");
            await ReleaseBuild.Current.RunNodeAsync(
                "snapshot", "restore", $"--from={entry["location"]}", $"--data-dir={release[$"{number}"]}",
                $"--identity={release["identity"]}");
            JsonNode restored = await RunAsync("hashkv", release[$"{number}/member/snap/db"], "-w", "json");
            Assert.Equal($"{expected["hash"]}", $"{restored["hash"]}");
        }
    }

    [Theory]
    [MemberData(nameof(WithArchive))]
    public async Task The_archive_restores_its_end_and_an_earlier_revision(string commit)
    {
        using var release = new StoredRelease(commit);
        string[] restore =
        [
            "archive", "restore", "--dry-run", $"--from=file://{release["backups/demo.archive"]}",
            $"--identity={release["identity"]}",
        ];
        static string Summary(JsonNode state) => $"hash {state["hash"]} at revision {state["revision"]}";
        JsonNode earlier = release.AnswersAt("snapshot");

        Assert.Equal(Summary(release.AnswersAt("end")), Summary(await RunAsync(restore)));
        Assert.Equal(Summary(earlier), Summary(await RunAsync([.. restore, $"--to-revision={earlier["revision"]}"])));

        // A rule of the bucket expires the timeline's record first.
        Directory.Delete(release["backups/demo.archive/timelines"], recursive: true);
        Assert.Equal(Summary(release.AnswersAt("end")), Summary(await RunAsync(restore)));
    }

    [Theory]
    [MemberData(nameof(All))]
    public async Task The_operator_continues_the_cluster_with_its_pods_its_volumes_and_its_backups(string commit)
    {
        using var release = new StoredRelease(commit);
        await using var site = new ScenarioFixture { Space = StoredRelease.Space };
        await site.InitializeAsync();
        await site.Operator.KillAsync();

        // A pod whose tag is a release must run that release. With an etcd version as its tag, it runs this build.
        string image = $"{release.ObjectsOf("KvCluster")[0]["status"]!["image"]}";
        bool hasReleaseTag = Releases.OfImage(image) is not null;
        if (hasReleaseTag)
            site.Images.Add(image, (await ReleaseBuild.PreviousAsync(commit)).Node);
        await release.LoadAsync(site);
        await using var cluster = new ScenarioCluster(site, "demo");
        await cluster.UntilPodsAsync("serve", pods => pods.Count(ScenarioCluster.IsServing) == 3);
        V1KvCluster before = await cluster.GetAsync();

        site.Operator.Start();
        await cluster.UntilReconciledAgainAsync();

        Assert.Equal(IdentityOf(before), IdentityOf(await cluster.GetAsync()));
        Assert.Equal(
            release.ObjectsOf("Pod").Select(pod => $"{pod["metadata"]!["uid"]}").Order(),
            cluster.Pods.Select(pod => pod.Uid()).Order());
        if (hasReleaseTag)
        {
            await cluster.ChangeAsync($$"""{"version":"{{Releases.Current}}"}""");
            await cluster.UntilAsync("run this build", current =>
                current.Status.Release == Releases.Current && ScenarioCluster.IsReady(current));
        }

        Metadata root = await LogInAsRootAsync(cluster);
        await MustAnswerAsync(cluster, root, release.AnswersAt("end"));
        if (!WithoutArchive.Contains(commit))
            await MustContinueUserAndArchiveAsync(cluster, release);
        await MustRestoreSnapshotAsync(site, release);
    }

    private static async Task<JsonNode> RunAsync(params string[] arguments) =>
        JsonNode.Parse(await ReleaseBuild.Current.RunNodeAsync(arguments))!;

    private static string[] IdentityOf(V1KvCluster cluster) =>
        [cluster.Status.ClusterId!, .. cluster.Status.Members!.Select(line => $"{line.Name} {line.Id} {line.Phase}")];

    private static IEnumerable<string> TextsOf(JsonNode? list) => list!.AsArray().Select(each => $"{each}");

    private static async Task<Metadata> LogInAsRootAsync(ScenarioCluster cluster) =>
        (await cluster.GetAsync()).Spec.Auth is null
            ? []
            : await (await UserClient.OfAsync(cluster, $"{cluster.Name}-root-login")).LogInAsync();

    private static async Task<IEnumerable<string>> ReadAllAsync(CallInvoker member, Metadata login)
    {
        var everything = new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) };
        RangeResponse all = await new KV.KVClient(member).RangeAsync(everything, login);
        return all.Kvs.Select(each => $"{each.Key.ToBase64()} {each.Value.ToBase64()}");
    }

    private static async Task MustAnswerAsync(ScenarioCluster cluster, Metadata login, JsonNode expected)
    {
        foreach (CallInvoker member in cluster.Serving().Select(cluster.Channels.For))
        {
            Assert.Equal(TextsOf(expected["kvs"]), await ReadAllAsync(member, login));
            HashKVResponse hash = await new Maintenance.MaintenanceClient(member).HashKVAsync(new(), login);
            Assert.Equal(((long)expected["revision"]!, (uint)expected["hash"]!), (hash.Header.Revision, hash.Hash));
            LeaseLeasesResponse leases = await new Lease.LeaseClient(member).LeaseLeasesAsync(new(), login);
            Assert.Equal(
                TextsOf(expected["leases"]),
                leases.Leases.Select(each => $"{each.ID:x16}").Order(StringComparer.Ordinal));
        }
    }

    private static async Task MustContinueUserAndArchiveAsync(ScenarioCluster cluster, StoredRelease release)
    {
        ScenarioFixture site = cluster.Site;
        await site.Kubectl.RunAsync(
            "patch", "kvu/shop", "-n", site.Space, "--type=merge",
            """--patch={"spec":{"permissions":[{"prefix":"/new/","access":"ReadWrite"}]}}""");
        await UserClient.UntilAsync(site, "shop");
        UserClient shop = await UserClient.OfAsync(cluster, "shop");
        JsonObject stored = release.ObjectsOf("Secret").Single(each => BackupTool.NameOf(each) == "shop");
        Assert.Equal($"{stored["data"]!["password"]}", ByteString.CopyFromUtf8(shop.Text("password")).ToBase64());
        Assert.True(await shop.CanWriteAsync("/new/key"));

        // The trial restore replays the release's files and then this build's, and compares the cluster's hash.
        await cluster.ChangeAsync("""{"archive":{"verifyEvery":"1d"}}""");
        V1KvCluster verified = await cluster.UntilAsync(
            "verify its archive", current => ScenarioCluster.IsTrue(current, "ArchiveVerified"));
        Assert.Equal(1, verified.Status.Archive!.VerifiedTimeline);
        Assert.Contains(
            verified.Status.Conditions!,
            each => each.Message?.EndsWith(
                $"revision {(long)release.AnswersAt("end")["revision"]! + 1}.", StringComparison.Ordinal) == true);
    }

    private static async Task MustRestoreSnapshotAsync(ScenarioFixture site, StoredRelease release)
    {
        bool hasAuth = release.ObjectsOf("KvUser").Length > 0;
        SnapshotSource source = release.ObjectsOf("KvSnapshot").Select(BackupTool.NameOf).Contains("encoded")
            ? new() { Name = "encoded", IdentitySecret = "demo-backup-identity" }
            : new() { Name = "plain" };
        await using ScenarioCluster copy = await ScenarioCluster.CreateAsync(site, "copy", spec =>
        {
            spec.Replicas = 1;
            spec.Auth = hasAuth ? new AuthSpec { Enabled = true } : null;
            spec.Bootstrap = new BootstrapSpec { FromSnapshot = source };
        });
        await copy.UntilAsync("be ready", ScenarioCluster.IsReady);
        Metadata login = hasAuth ? await (await UserClient.OfAsync(copy, "demo-root-login")).LogInAsync() : [];

        Assert.Equal(
            TextsOf(release.AnswersAt("snapshot")["kvs"]),
            await ReadAllAsync(copy.Channels.For(copy.Serving()[0]), login));
    }
}
