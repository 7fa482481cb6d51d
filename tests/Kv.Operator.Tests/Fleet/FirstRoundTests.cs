using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Fleet;

/// <summary>After its start, the operator passes over every cluster, so each request of that pass counts.</summary>
[Quick]
public sealed class FirstRoundTests : IDisposable
{
    private readonly Harness _world = new(isCacheBehind: true);

    public void Dispose() => _world.Dispose();

    [Fact]
    public async Task The_caches_save_the_reads_of_both_Services_and_the_budget()
    {
        await _world.SettleAsync();

        int urgent = await CountReadsOfFirstPassAsync(isRoutine: false);

        Assert.Equal(urgent - 3, await CountReadsOfFirstPassAsync(isRoutine: true));
    }

    [Fact]
    public async Task A_Service_that_another_owner_has_replaced_is_left_alone()
    {
        await _world.SettleAsync();
        _world.Api.Change<V1Service>("demo", service =>
        {
            (service.Metadata.Labels, service.Metadata.OwnerReferences) = (null, null);
            service.SetAnnotation(Names.ClusterUid, "another");
        });

        await CountReadsOfFirstPassAsync(isRoutine: true);

        V1Service service = _world.Api.All<V1Service>().Single(each => each.Name() == "demo");
        Assert.Equal("another", service.GetAnnotation(Names.ClusterUid));
        Assert.Contains(_world.Cluster!.Status.Problems!, each => each.Reason == nameof(BlockReason.ForeignObject));
    }

    private async Task<int> CountReadsOfFirstPassAsync(bool isRoutine)
    {
        _world.RestartOperator();
        _world.Cache.Relist();
        RoutineWork.IsCurrent = isRoutine;
        int before = _world.CallFaultInjector.Reads;
        await _world.PassAsync();
        return _world.CallFaultInjector.Reads - before;
    }
}
