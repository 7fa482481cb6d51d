using System.Diagnostics;
using System.Globalization;
using Etcdserverpb;
using Grpc.Core;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Runs the production values with a twentieth of their volume, quota and memory. <c>KV_AGED_SCALE</c> sets
/// another divisor, and 1 is the full size. These nodes enforce the memory limit, but not the size of a volume.
/// </summary>
[OutsideGate("CatchUpTests simulates slow and full members, and SizingTests checks the production values.")]
public sealed class AgedProductionTests(ITestOutputHelper output) : RealNodeTest
{
    private const string Name = "demo";
    private const int DefaultScale = 20;

    private static readonly int Scale = int.Parse(
        Environment.GetEnvironmentVariable("KV_AGED_SCALE") ?? $"{DefaultScale}", CultureInfo.InvariantCulture);

    /// <summary>Ten minutes at the default scale, and 50 at the full size.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(Math.Max(10, 50 / Scale));

    private readonly Stopwatch _clock = Stopwatch.StartNew();

    [RealFact]
    public async Task An_aged_and_nearly_full_store_is_backed_up_repaired_rolled_and_restored()
    {
        await using MinioBucket minio = await MinioBucket.StartAsync();
        await using ScenarioCluster cluster = await InstallAsync(minio);
        V1KvCluster formed = await UntilSoundAsync(cluster, "formed");
        cluster.Trust = await EtcdTrust.ReadAsync(Site, $"{Name}-user-root-tls");
        var plugin = new KubectlPlugin(Site.KubeconfigPath, Site.Space);
        var keys = new AgedKeys(cluster);

        long quota = new ExactQuantity(formed.Spec.Storage.Quota!).RoundUp();
        StatusResponse filled = await keys.FillAsync(quota / 10 * 9);
        Assert.InRange(filled.DbSizeInUse, quota / 4 * 3, quota);
        string digest = await keys.DigestAsync();
        await UntilSoundAsync(cluster, $"filled with {filled.DbSize >> 20} of {quota >> 20} MiB");

        await using (ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed: 1, clientRate: 2))
        {
            await plugin.RunAsync("snapshot", Name, "--name=full");
            await UntilSoundAsync(cluster, "backed up");
            await LoseMemberAsync(cluster);
            await RollAsync(cluster, plugin);
            await load.MoreAsync(20, ScenarioCluster.WaitTimeout);
            output.WriteLine(await load.MustHoldAsync());
            Assert.DoesNotContain(load.Refusals, each => each.Code == StatusCode.ResourceExhausted);
        }

        Assert.Equal(digest, await keys.DigestAsync());
        long overwritten = await keys.PutAsync([0]);
        await plugin.RunAsync("restore", Name, "--snapshot=full", "--yes");
        V1KvCluster restored = await UntilSoundAsync(cluster, "restored");

        Assert.NotEqual(formed.Status.ClusterId, restored.Status.ClusterId);
        Assert.Equal(digest, await keys.DigestAsync());
        Assert.True(await keys.PutAsync([0]) > overwritten);
    }

    private static string ScaledDown(string quantity) => $"{(new ExactQuantity(quantity).RoundUp() / Scale) >> 20}Mi";

    private async Task<ScenarioCluster> InstallAsync(MinioBucket minio)
    {
        using var helm = new Helm();
        KvClusterSpec spec = (await ValuesFiles.RenderAsync(helm, ValuesFiles.Production)).Spec;
        (spec.Storage.Size, spec.Storage.Quota) = (ScaledDown(spec.Storage.Size), ScaledDown(spec.Storage.Quota!));
        V1ResourceRequirements resources = spec.Resources!;
        resources.Limits["memory"] = ScaledDown($"{resources.Limits["memory"]}");
        resources.Requests["memory"] = ScaledDown($"{resources.Requests["memory"]}");
        resources.Requests["cpu"] = "50m"; // The nodes share one machine.

        SnapshotDestination bucket = spec.Snapshots!.Destination;
        (bucket.S3!.Bucket, bucket.S3.Endpoint) = (MinioBucket.Name, minio.Endpoint);
        bucket.Encryption!.Recipients = [await CreateSecretsAsync()];
        spec.Tls!.Client!.Users = ["root"]; // Compactions and hashes need this user.
        spec.DeletionProtection = false;
        await Site.Client.CreateAsync(
            new V1KvCluster { Metadata = new() { Name = Name, NamespaceProperty = Site.Space }, Spec = spec });
        return new ScenarioCluster(Site, Name);
    }

    /// <returns>The public key of the backups.</returns>
    private async Task<string> CreateSecretsAsync()
    {
        const string Generate = "age-keygen -o $HOME/identity && age-keygen -y $HOME/identity";
        using var home = new TempDirectory();
        string printed = await DocShell.RunAsync(
            [(Generate, Generate)], prelude: "", new Dictionary<string, string> { ["HOME"] = home.Path }, Patience);
        await KubectlAsync("create", "secret", "generic", $"{Name}-backup-identity", $"--from-file={home["identity"]}");
        await KubectlAsync(MinioBucket.CreateSecret.Split(' '));
        return printed.Trim().Split('\n')[^1];
    }

    private async Task LoseMemberAsync(ScenarioCluster cluster)
    {
        KvClusterStatus before = (await cluster.GetAsync()).Status;
        string lost = before.Members!.First(member => member.Name != before.Leader).Name;

        await KubectlAsync("delete", $"pvc/data-{lost}", $"pod/{lost}", "--wait=false");
        await cluster.UntilAsync($"replace {lost}", now => now.Status.Members!.All(m => m.Name != lost), Patience);

        // An aborted join would have used another number.
        Assert.Equal(before.NextMember + 1, (await UntilSoundAsync(cluster, "repaired")).Status.NextMember);
    }

    private async Task RollAsync(ScenarioCluster cluster, KubectlPlugin plugin)
    {
        KvClusterStatus before = (await cluster.GetAsync()).Status;
        string[] old = [.. cluster.Pods.Select(pod => pod.Uid())];

        await plugin.RunAsync("restart", Name);
        await cluster.UntilPodsAsync(
            "be new", pods => pods.Count(pod => ScenarioCluster.IsServing(pod) && !old.Contains(pod.Uid())) == 3);

        Assert.Equal(before.NextMember, (await UntilSoundAsync(cluster, "rolled")).Status.NextMember);
    }

    /// <summary>Waits for a ready cluster with backups and without a warning about its size. No member, archiver or
    /// Job may have run out of memory, and the kubelet must have no reason to evict a member.</summary>
    private async Task<V1KvCluster> UntilSoundAsync(ScenarioCluster cluster, string step)
    {
        string[] conditions = ["StorageReady", "BackupReady", "ArchiveReady"];
        V1KvCluster sound = await cluster.UntilAsync(
            $"be {step}",
            now => ScenarioCluster.IsReady(now) && conditions.All(type => ScenarioCluster.IsTrue(now, type)),
            Patience);
        Assert.DoesNotContain("OOMKilled", await KubectlAsync("get", "pods", "-o", "json"), StringComparison.Ordinal);
        Assert.Equal("AllBound", sound.Status.Conditions!.Single(each => each.Type == "StorageReady").Reason);
        Assert.All(cluster.Pods, MustNotExceedRequest);
        output.WriteLine($"{_clock.Elapsed.TotalSeconds:f0} s: {step}");
        return sound;
    }

    /// <summary>The kubelet first evicts the pods that use more than they request. A member cannot, if the kernel
    /// holds it to a limit that equals its request.</summary>
    private static void MustNotExceedRequest(V1Pod member)
    {
        V1ResourceRequirements resources = member.Spec.Containers[0].Resources;
        Assert.Equal(resources.Limits["memory"].ToInt64(), resources.Requests["memory"].ToInt64());
    }
}
