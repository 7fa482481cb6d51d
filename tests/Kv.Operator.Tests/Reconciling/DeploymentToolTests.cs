using k8s.Models;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>What Helm and Flux see, and the corrections that they apply.</summary>
[Quick]
public sealed class DeploymentToolTests : IDisposable
{
    private readonly Harness _harness = new();

    [Fact]
    public async Task A_paused_cluster_is_not_waited_for_even_if_a_member_is_down()
    {
        await _harness.SettleAsync();
        _harness.Kubelet.Problems["demo-1"] = PodProblem.Crashing;
        _harness.Change(cluster => cluster.Spec.Paused = true);
        await _harness.StepUntilAsync(() => Find("Paused")?.Status == "True" && Find("Degraded")?.Status == "True");

        Assert.Null(Find("Ready") ?? Find("Stalled"));
    }

    [Fact]
    public async Task An_invalid_spec_stalls_the_cluster_until_it_is_corrected()
    {
        _harness.Change(cluster => cluster.Spec.Storage.Quota = "much");
        await _harness.StepUntilAsync(() => Find("Stalled") is not null);
        Assert.Equal(("True", "InvalidSpec"), (Find("Stalled")!.Status, Find("Stalled")!.Reason));
        Assert.Equal(("False", "InvalidSpec"), (Find("Ready")!.Status, Find("Ready")!.Reason));

        _harness.Change(cluster => cluster.Spec.Storage.Quota = null);
        await _harness.SettleAsync();

        Assert.Null(Find("Stalled"));
    }

    [Theory]
    [InlineData("demo/daily.db", false)]
    [InlineData("demo/other.db", true)]
    public async Task A_failing_restore_gets_a_new_pod_only_if_its_source_has_changed(string path, bool isReplaced)
    {
        _harness.Kubelet.Problems["demo-0"] = PodProblem.InitFailing;
        Disasters.AddSnapshot(_harness);
        _harness.Change(cluster => cluster.Spec.Bootstrap = Disasters.Begin("daily"));
        await _harness.StepUntilAsync(() => Find("Ready")?.Reason == "RestoreFailed");
        V1Pod failing = Assert.Single(_harness.Api.All<V1Pod>());
        string claim = failing.Spec.Volumes!.Single(each => each.Name == "snapshot").PersistentVolumeClaim!.ClaimName;

        _harness.Change(cluster => cluster.Spec.Bootstrap!.FromSnapshot = new()
        {
            Location = new() { PersistentVolumeClaim = new() { ClaimName = claim, Path = path } },
        });
        await _harness.StepUntilAsync(() => Find("Ready") is { Reason: "RestoreFailed" } ready &&
            ready.ObservedGeneration == _harness.Cluster!.Generation());

        V1Pod pod = Assert.Single(_harness.Api.All<V1Pod>());
        Assert.Equal(isReplaced, pod.Uid() != failing.Uid());
        Assert.Contains($"--from=file:///snapshot/{path}", pod.Spec.InitContainers![0].Args!);
    }

    public void Dispose() => _harness.Dispose();

    private V1Condition? Find(string type) =>
        _harness.Cluster!.Status.Conditions?.FirstOrDefault(each => each.Type == type);
}
