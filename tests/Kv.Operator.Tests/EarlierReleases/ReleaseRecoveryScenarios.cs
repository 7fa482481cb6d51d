using Etcdserverpb;
using Google.Protobuf;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.EarlierReleases;

/// <summary>The previous release's operator begins a recovery for the annotation that is now retired, and this build
/// takes over once the first member has its pod. The test has a Kubernetes of its own, because it replaces the CRDs.
/// </summary>
[Kubernetes(KubernetesAttribute.Own)]
[OutsideGate("RestoreTests simulates the earlier operator's steps.")]
public sealed class ReleaseRecoveryScenarios(ScenarioFixture site, ITestOutputHelper output)
    : IClassFixture<ScenarioFixture>
{
    private const string PreviousTag = "3.7.1";

    private static readonly ByteString Key = ByteString.CopyFromUtf8("kept");
    private static readonly TimeSpan Limit = ScenarioCluster.WaitTimeout;

    [Theory]
    [InlineData("snapshot")]
    [InlineData("survivor")]
    public async Task An_upgrade_during_a_recovery_finishes_it_and_restarts_no_member(string source)
    {
        Assert.SkipWhen(ScenarioFixture.IsForeign, "The test would replace the CRDs of this Kubernetes.");
        ReleaseBuild previous = await ReleaseBuild.PreviousAsync();
        site.Images.Add($"kv-node:{PreviousTag}", previous.Node);
        await site.InstallAsync(previous);
        await using ScenarioCluster cluster =
            await ScenarioCluster.CreateAsync(site, source, spec => (spec.Version, spec.Replicas) = (PreviousTag, 3));
        V1KvCluster before = await cluster.UntilReadyAsync();
        await cluster.AskAsync(member => new KV.KVClient(member).PutAsync(new() { Key = Key }), Limit);
        string? snapshot = source == "snapshot" ? await TakeSnapshotAsync(cluster) : null;
        string survivor = await LoseQuorumAsync(cluster);
        string[] oldPods = [.. cluster.Pods.Select(pod => pod.Uid())];
        bool IsRecovered(V1Pod pod) => !oldPods.Contains(pod.Uid()) && pod.GetLabel(Names.Member) is not null &&
            !pod.Spec.Containers![0].Args!.Any(each => each.StartsWith("--force-new", StringComparison.Ordinal));

        await cluster.AnnotateAsync(Names.Recover, $"{source}={snapshot ?? survivor},confirm={before.Uid()}");
        await cluster.UntilPodsAsync("have a first member", pods => pods.Any(IsRecovered));
        await site.Operator.KillAsync();
        V1Pod first = cluster.Pods.First(IsRecovered);
        output.WriteLine($"upgrading at the step {(await cluster.GetAsync()).Status.Recovery?.Step ?? "of growing"}");
        await site.InstallAsync(ReleaseBuild.Current);
        await cluster.UntilAsync("recover", now => now.Status.LastRecovery is not null && ScenarioCluster.IsReady(now));
        await cluster.UntilReconciledAgainAsync();

        V1KvCluster after = await cluster.UntilReadyAsync();
        Assert.Equal(first.Uid(), cluster.PodOf(first.Name()).Uid());
        Assert.All(cluster.Pods, pod => Assert.Equal(0, ScenarioCluster.NodeOf(pod)!.RestartCount));
        Assert.Equal((1, true), (after.Status.LastRecovery!.Number, after.Status.LastRecovery.Restored));
        Assert.Single(
            (await cluster.AskAsync(member => new KV.KVClient(member).RangeAsync(new() { Key = Key }), Limit)).Kvs);
    }

    private async Task<string> TakeSnapshotAsync(ScenarioCluster cluster)
    {
        string name = site.NextName("snapshot");
        var claim = new ClaimDestination { ClaimName = await site.NewClaimAsync("backups") };
        await site.Client.CreateAsync(new V1KvSnapshot
        {
            Metadata = new V1ObjectMeta { Name = name, NamespaceProperty = site.Space },
            Spec = new KvSnapshotSpec { Cluster = cluster.Name, Destination = { PersistentVolumeClaim = claim } },
        });
        Assert.True(SnapshotReport.IsGood(await site.UntilOverAsync(name)));
        return name;
    }

    /// <returns>The survivor. It led the cluster, so it has every write.</returns>
    private async Task<string> LoseQuorumAsync(ScenarioCluster cluster)
    {
        string survivor = (await cluster.GetAsync()).Status.Members!.First(line => line.Role == "Leader").Name;
        await site.Operator.KillAsync();
        foreach (V1Pod victim in cluster.Pods.Where(pod => pod.Name() != survivor))
        {
            await site.Client.DeleteAsync<V1PersistentVolumeClaim>($"data-{victim.Name()}", site.Space);
            await site.Client.DeleteAsync<V1Pod>(victim.Name(), site.Space);
        }

        await cluster.UntilPodsAsync("lose them", pods => pods.All(pod => pod.Name() == survivor));
        await site.InstallAsync(await ReleaseBuild.PreviousAsync());
        await cluster.UntilAsync(
            "lose its quorum", now => now.Status.Conditions!.Any(each => each.Reason == "QuorumLost"));
        return survivor;
    }
}
