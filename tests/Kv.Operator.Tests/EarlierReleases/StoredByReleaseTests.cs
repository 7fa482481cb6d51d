using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using k8s.Models;
using Kv.Files;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.RealNodes;
using Kv.Operator.Tests.Scenarios;
using Kv.Replication;
using Kv.Store;
using Kv.Testing;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Operator.Tests.EarlierReleases;

/// <summary>This build opens what each release has stored, and finds what that release answered.</summary>
public sealed class StoredByReleaseTests
{
    private static readonly string[] WithoutArchive = ["0ce90c7e", "e94ff0af"];

    /// <summary>These also lack checksums, quotas and KvRestore.</summary>
    private static readonly string[] WithoutMarkers = [.. WithoutArchive, "ecc98cd2"];

    public static TheoryData<string> All => [.. StoredRelease.Commits];

    public static TheoryData<string> WithArchive => [.. StoredRelease.Commits.Except(WithoutArchive)];

    public static TheoryData<string> WithMarkers => [.. StoredRelease.Commits.Except(WithoutMarkers)];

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
    [MemberData(nameof(WithMarkers))]
    public void The_checksums_and_markers_of_a_member_keep_their_meaning(string commit)
    {
        using var release = new StoredRelease(commit);
        var disk = new RealDisk();
        MemberMarks MarksOf(string member) => new(disk, new MemberFiles(release[member]));
        bool HasSoundRows(string member) =>
            StoreSnapshot.Read(disk, new MemberFiles(release[member]).PageFile, store => store.CheckRows());

        Assert.True(HasSoundRows("copied"));
        Assert.True(MarksOf("copied").IsCopy);
        Assert.Null(MarksOf("copied").ReadDamage());
        Assert.Throws<CorruptDataException>(() => HasSoundRows("damaged"));
        Assert.False(MarksOf("damaged").IsCopy);
        Assert.Contains("checksum", MarksOf("damaged").ReadDamage()!.Finding, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(WithMarkers))]
    public async Task A_finished_restore_is_not_repeated_and_its_old_volume_is_kept(string commit)
    {
        using var release = new StoredRelease(commit, "restored");
        await using var site = new ScenarioFixture { Space = release.Space };
        await using ScenarioCluster cluster = await StartMembersAsync(site, release, ReleaseBuild.Current);

        await UpgradeAsync(cluster);

        await MustAnswerAsync(cluster, [], release.AnswersAt("end"));
        KvRestoreStatus restore = (await site.Client.GetAsync<V1KvRestore>("back", site.Space))!.Status;
        Assert.Equal(RestorePhase.Done, restore.Phase);
        string old = Assert.Single(restore.OldVolumes!).Name;
        Assert.Null((await site.Client.GetAsync<V1PersistentVolumeClaim>(old, site.Space))!.DeletionTimestamp());
    }

    [Theory]
    [MemberData(nameof(All))]
    public Task The_operator_continues_the_cluster_with_its_volumes_and_its_backups(string commit) =>
        ContinueAsync(commit, ReleaseBuild.Current);

    [Fact]
    [OutsideGate("It builds the last release. The gate runs this build in its pods.")]
    public async Task The_operator_keeps_the_pods_that_run_the_last_release_until_it_upgrades_them() =>
        await ContinueAsync(StoredRelease.Commits.Last(), await ReleaseBuild.PreviousAsync());

    /// <summary>Starts the stored pods with the node of a build, and no operator.</summary>
    private static async Task<ScenarioCluster> StartMembersAsync(
        ScenarioFixture site, StoredRelease release, ReleaseBuild build)
    {
        await site.InitializeAsync();
        await site.Operator.KillAsync();
        site.Images.Add(release.Image, build.Node);
        await release.LoadAsync(site);
        var cluster = new ScenarioCluster(site, "demo");
        int count = release.ObjectsOf("Pod").Length;
        await cluster.UntilPodsAsync("serve", pods => pods.Count(ScenarioCluster.IsServing) == count);
        return cluster;
    }

    private static async Task UpgradeAsync(ScenarioCluster cluster)
    {
        await cluster.ChangeAsync($$"""{"version":"{{Releases.Current}}"}""");
        cluster.Site.Operator.Start();
        await cluster.UntilReconciledAgainAsync();
        await cluster.UntilAsync("run this build", current =>
            current.Status.Release == Releases.Current && ScenarioCluster.IsReady(current));
    }

    private static async Task MustEnforceQuotaAsync(ScenarioCluster cluster)
    {
        Metadata root = await LogInAsRootAsync(cluster);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("/limited/key") };
        RpcException refusal = await Assert.ThrowsAsync<RpcException>(
            async () => await new KV.KVClient(cluster.Channels.For(cluster.Serving()[0])).PutAsync(put, root));
        Assert.Equal(StatusCode.ResourceExhausted, refusal.StatusCode);
    }

    private static async Task ContinueAsync(string commit, ReleaseBuild build)
    {
        using var release = new StoredRelease(commit);
        await using var site = new ScenarioFixture { Space = release.Space };
        await using ScenarioCluster cluster = await StartMembersAsync(site, release, build);
        V1KvCluster before = await cluster.GetAsync();
        if (!WithoutMarkers.Contains(commit))
            await MustEnforceQuotaAsync(cluster);

        // A pod whose tag is a release must run that release. With an etcd version as its tag, it may run any.
        string? tag = Releases.OfImage(release.Image)?.ToString();
        if (tag is null || tag == Releases.Current || build != ReleaseBuild.Current)
        {
            site.Operator.Start();
            await cluster.UntilReconciledAgainAsync();
            Assert.Equal(
                release.ObjectsOf("Pod").Select(pod => $"{pod["metadata"]!["uid"]}").Order(),
                cluster.Pods.Select(pod => pod.Uid()).Order());
        }

        if (tag is not null)
            await UpgradeAsync(cluster);

        Assert.Equal(IdentityOf(before), IdentityOf(await cluster.GetAsync()));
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

    internal static async Task<IEnumerable<string>> ReadAllAsync(CallInvoker member, Metadata login)
    {
        var everything = new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) };
        RangeResponse all = await new KV.KVClient(member).RangeAsync(everything, login);
        return all.Kvs.Select(each => $"{each.Key.ToBase64()} {each.Value.ToBase64()}");
    }

    internal static async Task MustAnswerAsync(ScenarioCluster cluster, Metadata login, JsonNode expected)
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
