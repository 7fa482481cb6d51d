using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using k8s.Models;
using Kv.Files;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Changes a value in the files of members that run in pods.</summary>
[OutsideGate("SelfRepairTests damages real members, and RepairTests simulates a slow repair.")]
public sealed class DamageTests : RealNodeTest
{
    private const string Right = "the-right-value";
    private const string Wrong = "the-wrong-value";

    private KubectlPlugin Kv => new(RealCluster.Kubeconfig, Site.Space);

    [RealFact]
    public async Task A_repair_of_three_minutes_ends_without_a_restart()
    {
        await using ScenarioCluster cluster = await FillAsync(megabytes: 23);
        V1Pod before = cluster.PodOf("demo-1");
        await RealCluster.RunAsync("throttle", before.Spec.NodeName!, before.Status.PodIP!, "1mbit");
        var clock = Stopwatch.StartNew();
        try
        {
            await DamageAsync("demo-1");
            await cluster.UntilAsync(
                "report the repair",
                current => current.Status.Members!.Any(line => line is { Name: "demo-1", RepairedAt: not null }),
                TimeSpan.FromMinutes(8));
        }
        finally
        {
            await RealCluster.RunAsync("throttle", before.Spec.NodeName!);
        }

        Assert.True(clock.Elapsed > TimeSpan.FromMinutes(3), $"The repair was too quick for this test: {clock}");
        V1Pod after = cluster.PodOf("demo-1");
        Assert.Equal((before.Uid(), 0), (after.Uid(), ScenarioCluster.NodeOf(after)!.RestartCount));
        await cluster.UntilReadyAsync();
        Assert.Contains(Right, await Kv.RunAsync("ctl", "demo", "--member", "demo-1", "get", "a"), Ordinal);
    }

    [RealFact]
    public async Task Damage_on_all_members_can_be_accepted()
    {
        await using ScenarioCluster cluster = await FillAsync(megabytes: 1);
        Assert.Contains("has a better copy", await Kv.ExpectAsync(1, "", "accept", "demo", "demo-0"), Ordinal);

        await DamageAsync("demo-0", "demo-1", "demo-2");
        await cluster.UntilPodsAsync("stop serving", pods => !pods.Any(ScenarioCluster.IsPodReady));

        Assert.Contains("add --yes", await Kv.ExpectAsync(1, "", "accept", "demo", "demo-0"), Ordinal);
        Assert.Contains("accepted the rows", await Kv.ExpectAsync(0, "demo\n", "accept", "demo", "demo-0"), Ordinal);
        await cluster.UntilReadyAsync();
        Assert.Contains(Wrong, await Kv.RunAsync("ctl", "demo", "--member", "demo-2", "get", "a"), Ordinal);
    }

    [RealFact]
    public async Task A_sole_member_reports_its_deleted_log_and_can_go_on_without_it()
    {
        await using ScenarioCluster cluster = await FillAsync(megabytes: 0, replicas: 1);
        string? id = (await cluster.GetAsync()).Status.ClusterId;

        Directory.Delete(Path.Combine(await Site.VolumeOfAsync("data-demo-0"), "data/member/wal"), recursive: true);
        await cluster.UntilAsync("report the log", current => current.Status.Members![0].DamagedFile == "wal");
        Assert.Contains("FileDamaged", await Kv.ExpectAsync(2, "", "status", "demo"), Ordinal);
        await cluster.KillAsync("demo-0");
        await cluster.UntilPodsAsync("stop serving", pods => !pods.Any(ScenarioCluster.IsPodReady));
        await Kv.RunAsync("accept", "demo", "demo-0", "--yes");

        Assert.Contains("DamageAccepted", await cluster.Site.Kubectl.RunAsync("get", "events", "-A"), Ordinal);
        Assert.Equal(id, (await cluster.UntilReadyAsync()).Status.ClusterId);
        Assert.Contains(Right, await Kv.RunAsync("ctl", "demo", "get", "a"), Ordinal);
    }

    private async Task<ScenarioCluster> FillAsync(int megabytes, int replicas = 3)
    {
        ScenarioCluster cluster = await ScenarioCluster.CreateNamedAsync(
            Site, "demo", spec => (spec.Replicas, spec.Pod) = (replicas, new() { Flags = ["--data-check-time=5s"] }));
        await cluster.UntilReadyAsync();
        await Kv.RunAsync("ctl", "demo", "put", "a", Right);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("b"), Value = ByteString.CopyFrom(new byte[1 << 16]) };
        for (int write = 0; write < 16 * megabytes; write++)
            await cluster.AskAsync(invoker => new KV.KVClient(invoker).PutAsync(put), ScenarioCluster.WaitTimeout);
        foreach (V1Pod pod in cluster.Pods)
            await Kv.RunAsync("ctl", "demo", "--member", pod.Name(), "defrag"); // commits
        return cluster;
    }

    private async Task DamageAsync(params string[] members)
    {
        foreach (string volume in await Task.WhenAll(members.Select(member => Site.VolumeOfAsync($"data-{member}"))))
            DiskDamage.Replace(new RealDisk(), Path.Combine(volume, "data/member/snap/db"), Right, Wrong);
    }
}
