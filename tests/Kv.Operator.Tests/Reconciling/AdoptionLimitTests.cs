using k8s.Models;
using Kv.Operator.Clusters.Adoption;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Members;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>By default, a KvCluster adopts only an etcd in its own namespace.</summary>
[Quick]
public sealed class AdoptionLimitTests : IDisposable
{
    private static readonly Dictionary<string, string> Selector = new() { ["app"] = "etcd" };

    private readonly Harness _world = new();

    [Theory]
    [InlineData("127.9.0.1", true)]
    [InlineData("127.9.0.2", false)]
    [InlineData("127.9.0.3", false)]
    [InlineData("127.9.1.1", true)]
    [InlineData("127.9.1.2", false)]
    [InlineData("127.9.9.9", false)]
    [InlineData("etcd-0.etcd", true)]
    [InlineData("etcd.default.svc", true)]
    [InlineData("etcd-0.etcd.default.svc.cluster.local", true)]
    [InlineData("localhost", false)]
    public async Task Only_running_pods_and_Services_with_a_selector_count(string host, bool isOwn)
    {
        AddPod("running", "127.9.0.1", "Running", usesHostNetwork: false);
        AddPod("ended", "127.9.0.2", "Succeeded", usesHostNetwork: false);
        AddPod("on-host", "127.9.0.3", "Running", usesHostNetwork: true);
        AddService("etcd", new() { ClusterIP = "127.9.1.1", Selector = Selector });
        AddService("manual", new() { ClusterIP = "127.9.1.2" });
        AddService("localhost", new() { Type = "ExternalName", Selector = Selector });
        var layout = new ClusterLayout(_world.Cluster!, new OperatorDefaults());
        var member = new MemberListItem(1, "etcd", "http://127.9.0.1:2380", IsLearner: false)
        {
            OtherPeerUrls = [$"http://{host}:2380"],
        };

        OwnNamespace space = await OwnNamespace.ReadAsync(_world.Api, layout, CancellationToken.None);

        Assert.Equal(isOwn, !(await space.CheckPeersAsync([member], CancellationToken.None)).Any());
        Assert.Equal(space.Ranges, (await OwnNamespace.ReadAsync(_world.Api, layout, CancellationToken.None)).Ranges);
    }

    [Fact]
    public async Task The_limit_holds_after_the_adoption_has_begun()
    {
        AddService("etcd", new() { Selector = Selector });
        UseDefaultLimit();
        Scenario.Adopt(_world, etcds: 3, isFinal: false);
        await _world.StepUntilAsync(() => _world.Cluster!.Status?.ClusterId is not null);

        var layout = new ClusterLayout(_world.Cluster!, _world.Defaults);
        Assert.True(
            await OwnNamespace.IsLimitAsync(_world.Api, layout, new() { ClusterId = 1 }, CancellationToken.None));

        _world.Change(cluster => cluster.Spec.Bootstrap!.FromEtcd!.Finalize = true);
        await _world.SettleAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_adoption_that_has_begun_without_the_limit_finishes(bool losesStatus)
    {
        Scenario.Adopt(_world, etcds: 3, isFinal: false);
        await _world.StepUntilAsync(() => _world.Cluster!.Status?.Adoption?.Phase == "AwaitingFinalize");
        UseDefaultLimit();
        if (losesStatus)
            _world.Change(cluster => cluster.Status = new());
        await _world.RunAsync(minutes: 2);
        Assert.Null(_world.Cluster!.Status.Adoption!.NamespaceOnly);

        _world.Change(cluster => cluster.Spec.Bootstrap!.FromEtcd!.Finalize = true);
        await _world.SettleAsync();

        Assert.NotNull(_world.Cluster.Status.Adoption!.AdoptedAt);
    }

    public void Dispose() => _world.Dispose();

    private void UseDefaultLimit()
    {
        _world.Defaults = new OperatorDefaults();
        _world.RestartOperator();
    }

    private void AddService(string name, V1ServiceSpec spec) =>
        _world.Api.Add(new V1Service { Metadata = new() { Name = name, NamespaceProperty = "default" }, Spec = spec });

    private void AddPod(string name, string address, string phase, bool usesHostNetwork) => _world.Api.Add(new V1Pod
    {
        Metadata = new() { Name = name, NamespaceProperty = "default" },
        Spec = new() { HostNetwork = usesHostNetwork },
        Status = new() { PodIP = address, Phase = phase },
    });
}
