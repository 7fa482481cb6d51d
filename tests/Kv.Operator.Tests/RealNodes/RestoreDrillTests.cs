using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Copies a running cluster, or restores its objects, as a backup tool does. <c>KV_DRILLS</c> repeats the
/// drill.</summary>
public abstract class RestoreDrill : RealNodeTest
{
    private const string Others = "secrets,services,poddisruptionbudgets";

    /// <summary>An election takes about a second. A cluster without a quorum pauses for longer.</summary>
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(10);

    /// <summary>A copy stops three pods, inspects three volumes and starts three members, on a busy machine.</summary>
    private static readonly TimeSpan FormingMax = TimeSpan.FromMinutes(5);

    private static int Drills =>
        int.Parse(Environment.GetEnvironmentVariable("KV_DRILLS") ?? "1", CultureInfo.InvariantCulture);

    /// <summary>Copies a cluster under load into another namespace.</summary>
    private protected static async Task DrillAsync(ScenarioCluster original)
    {
        bool hasTls = original.Trust is not null;
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(original, seed: 1);
        long start = Stopwatch.GetTimestamp();
        for (int drill = 1; drill <= Drills; drill++)
        {
            await using var elsewhere = new ScenarioFixture();
            await elsewhere.InitializeAsync();
            RangeResponse before = await ReadAsync(original, revision: 0);
            await BackupTool.CloneVolumesAsync(original, elsewhere, "store");
            await BackupTool.RestoreAsync(elsewhere, await BackupTool.SaveAsync(original, $"{Others},pods"));

            // Until the KvCluster is restored too, these pods run with the identities of the original's members.
            await elsewhere.Kubectl.RunAsync(
                "wait", "pods", "--all", "-n", elsewhere.Space, "--for=jsonpath={.status.phase}=Running",
                "--timeout=120s");
            await RestartLeaderAsync(original, load);
            Task<ScenarioCluster> forming = StartAsync(elsewhere, "store", hasTls);
            await RestartLeaderAsync(original, load);
            await using ScenarioCluster copy = await forming;

            await MustBeACopyAsync(copy, before);
            TestContext.Current.TestOutputHelper!.WriteLine(
                $"drill {drill}: {before.Kvs.Count} keys copied, {load.Acknowledged} writes acknowledged, " +
                $"longest pause {load.LongestPauseSince(start).TotalSeconds:f1} s");
        }

        Assert.InRange(load.LongestPauseSince(start), TimeSpan.Zero, PauseMax);
        await original.UntilReadyAsync();
        await load.MustHoldAsync();
    }

    private protected async Task CloneUnderAnotherNameAsync(ScenarioCluster original)
    {
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(original, seed: 1);
        RangeResponse before = await ReadAsync(original, revision: 0);

        await BackupTool.CloneVolumesAsync(original, Site, "clone");
        await using ScenarioCluster copy = await StartAsync(Site, "clone", hasTls: false);

        await MustBeACopyAsync(copy, before);
        await load.MustHoldAsync();
    }

    /// <summary>Deletes the cluster, and restores its objects onto the volumes that it had.</summary>
    private protected async Task RestoreInPlaceAsync(ScenarioCluster first)
    {
        JsonObject[] claims, others;
        RangeResponse before;
        TlsCredentials? trust;
        await using (first)
        {
            before = await ReadAsync(first, revision: 0);
            trust = first.Trust;
            others = await BackupTool.SaveAsync(first, $"{Others},pods");
            claims = await BackupTool.SaveAsync(first, "persistentvolumeclaims");
            foreach (JsonObject claim in claims)
            {
                var bound = await Site.Client.GetAsync<V1PersistentVolumeClaim>(BackupTool.NameOf(claim), Site.Space);
                claim["spec"]!["volumeName"] = bound!.Spec.VolumeName;
                await BackupTool.SetReclaimPolicyAsync(Site, bound.Spec.VolumeName!, "Retain");
            }
        }

        await UntilAsync("all objects to be deleted", async () =>
            (await KubectlAsync("get", $"{Others},pods,pvc", "-l", Names.Cluster, "-o", "name")).Trim().Length == 0);
        foreach (JsonObject claim in claims)
        {
            string volume = (string)claim["spec"]!["volumeName"]!;
            await BackupTool.SetReclaimPolicyAsync(Site, volume, "Retain", frees: true);
            await BackupTool.RestoreAsync(Site, claim);
            await BackupTool.UntilBoundAsync(Site, BackupTool.NameOf(claim));
            await BackupTool.SetReclaimPolicyAsync(Site, volume, "Delete");
        }

        await BackupTool.RestoreAsync(Site, others);
        await using ScenarioCluster restored = await StartAsync(Site, "store", hasTls: true);

        Assert.Equal(trust, restored.Trust);
        RangeResponse after = await ReadAsync(restored, before.Header.Revision);
        Assert.Equal(before.Header.ClusterId, after.Header.ClusterId);
        Assert.Equal(before.Kvs, after.Kvs);
    }

    private static async Task MustBeACopyAsync(ScenarioCluster copy, RangeResponse before)
    {
        RangeResponse copied = await ReadAsync(copy, revision: 0);
        Assert.NotEqual(before.Header.ClusterId, copied.Header.ClusterId);
        Assert.NotEmpty(copied.Kvs);
        Assert.True(copied.Header.Revision >= RevisionFloor.At(DateTimeOffset.UtcNow.AddHours(-1)));

        // The copy has no history, and the load has gone on before it was taken.
        Assert.All(before.Kvs, key => Assert.Contains(copied.Kvs, its =>
            its.Equals(key) || (its.Key == key.Key && its.ModRevision > before.Header.Revision)));
        Assert.All(await copy.Guard.ListAsync(), member => Assert.Contains(
            $".{copy.Name}-peers.{copy.Site.Space}.", member.PeerUrl, StringComparison.Ordinal));
    }

    private protected static async Task<ScenarioCluster> StartAsync(ScenarioFixture site, string name, bool hasTls)
    {
        ScenarioCluster cluster = await ScenarioCluster.CreateNamedAsync(site, name, spec => spec.Tls =
            hasTls ? new TlsSpec { Client = new() { RequireClientCertificate = true }, Peer = new() } : null);
        await cluster.UntilAsync("be ready", ScenarioCluster.IsReady, FormingMax);
        if (hasTls)
            cluster.Trust = await EtcdTrust.ReadAsync(site, $"{name}-user-tls");
        return cluster;
    }

    private static async Task RestartLeaderAsync(ScenarioCluster cluster, ScenarioLoad load)
    {
        string leader = (await cluster.UntilReadyAsync()).Status.Leader!;
        int restarts = ScenarioCluster.NodeOf(cluster.PodOf(leader))!.RestartCount;
        await cluster.KillAsync(leader);
        await cluster.UntilPodsAsync($"serve with {leader} again", pods => pods.Any(pod =>
            pod.Name() == leader && ScenarioCluster.NodeOf(pod)?.RestartCount > restarts &&
            ScenarioCluster.IsServing(pod)));
        await load.MoreAsync(20, PauseMax);
    }

    private static Task<RangeResponse> ReadAsync(ScenarioCluster cluster, long revision)
    {
        var all = new RangeRequest
        {
            Key = ByteString.CopyFrom(0),
            RangeEnd = ByteString.CopyFrom(0),
            Revision = revision,
        };
        return cluster.AskAsync(member => new KV.KVClient(member).RangeAsync(all), ScenarioCluster.WaitTimeout);
    }
}

// One class each, so that they run side by side.
[OutsideGate("CopyTests and CloneTests simulate copies.")]
public sealed class PlainRestoreDrillTests : RestoreDrill
{
    [RealFact]
    public async Task A_copy_in_another_namespace_serves_and_never_harms_the_original()
    {
        await using ScenarioCluster original = await StartAsync(Site, "store", hasTls: false);

        await DrillAsync(original);
    }
}

[OutsideGate("CopyTests and CloneTests simulate copies.")]
public sealed class RenamedCopyTests : RestoreDrill
{
    [RealFact]
    public async Task A_copy_under_another_name_serves_and_never_harms_the_original()
    {
        await using ScenarioCluster original = await StartAsync(Site, "store", hasTls: false);

        await CloneUnderAnotherNameAsync(original);
    }
}

[OutsideGate("CopyTests and CloneTests simulate copies.")]
public sealed class TlsRestoreDrillTests : RestoreDrill
{
    [RealFact]
    public async Task A_copy_never_harms_the_original_and_restored_objects_keep_their_CA_their_ID_and_their_keys()
    {
        await using ScenarioCluster original = await StartAsync(Site, "store", hasTls: true);

        await DrillAsync(original);
        await RestoreInPlaceAsync(original);
    }
}
