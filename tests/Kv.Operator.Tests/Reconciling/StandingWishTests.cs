using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Adoption;
using Kv.Operator.Clusters.Configuration;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A manifest with spec.bootstrap is applied again, in another namespace, or without that field.</summary>
[Quick]
public sealed class StandingWishTests : IDisposable
{
    private const string OtherDomain = "etcd-peers.prod.svc.cluster.local";

    private readonly Harness _world = new();

    private KvClusterStatus Status => _world.Cluster!.Status;

    [Theory]
    [InlineData(true, "members of the KvCluster etcd in the namespace prod")]
    [InlineData(false, "may belong to the KvCluster etcd in the namespace prod")]
    public async Task The_members_of_another_KvCluster_are_not_adopted(bool isReadable, string message)
    {
        _world.Members.EtcdDomain = OtherDomain;
        Scenario.Adopt(_world, etcds: 3, isFinal: true);
        using var api = new MemoryApi(new CallFaultInjector { Forbid = _ => !isReadable }, _world.Clock);
        api.Add(new V1KvCluster { Metadata = new() { Name = "etcd", NamespaceProperty = "prod" } });

        (_, string text) = Assert.Single(
            await AdoptionOwners.FindAsync(api, [.. _world.Members.Members], CancellationToken.None));

        Assert.Contains(message, text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_adoption_removes_no_member_until_it_is_known_to_be_of_no_KvCluster(bool hasJoined)
    {
        _world.Members.EtcdDomain = OtherDomain;
        Scenario.Adopt(_world, etcds: 3, isFinal: false);
        if (hasJoined)
            await _world.StepUntilAsync(() => Status.Adoption?.Phase == "AwaitingFinalize");
        _world.Change(cluster => cluster.Spec.Bootstrap!.FromEtcd!.Finalize = true);
        _world.Api.UnreadableNamespace = "prod";

        await _world.RunAsync(minutes: 5);
        Assert.Equal(hasJoined ? 6 : 3, _world.Members.Members.Count);
        Assert.Contains(("Degraded", "True", "EtcdMismatch"), _world.Reasons);

        _world.Api.UnreadableNamespace = null;
        await _world.SettleAsync();
    }

    [Fact]
    public async Task A_finished_adoption_stays_finished_when_its_bootstrap_is_removed_and_added_again()
    {
        Scenario.Adopt(_world, etcds: 3, isFinal: true);
        await _world.SettleAsync();
        DateTime? adoptedAt = Status.Adoption!.AdoptedAt;

        await RemoveAndAddAsync(_world.Cluster!.Spec.Bootstrap!, () =>
        {
            Assert.Equal(adoptedAt, Status.Adoption?.AdoptedAt);
            Assert.Equal("True", Status.Conditions!.Single(each => each.Type == "Adopted").Status);
        });
    }

    [Fact]
    public async Task A_restored_cluster_remembers_its_source_and_ignores_a_later_one()
    {
        Disasters.AddSnapshot(_world);
        _world.Change(cluster => cluster.Spec.Bootstrap =
            new() { FromSnapshot = new() { Name = "daily", IdentitySecret = "key" } });
        await _world.SettleAsync();

        await RemoveAndAddAsync(Disasters.Begin("other"), () =>
        {
            Assert.Equal("daily", Status.RestoredFrom?.Name);
            Assert.Equal("key", new ClusterLayout(_world.Cluster!, new OperatorDefaults()).ArchiveIdentitySecret);
        });
    }

    public void Dispose() => _world.Dispose();

    private async Task RemoveAndAddAsync(BootstrapSpec again, Action check)
    {
        string[] pods = [.. _world.Api.All<V1Pod>().Select(pod => pod.Uid())];
        foreach (BootstrapSpec? bootstrap in new[] { null, again })
        {
            _world.Change(cluster => cluster.Spec.Bootstrap = bootstrap);
            await _world.SettleAsync();

            Assert.Equal(pods, _world.Api.All<V1Pod>().Select(pod => pod.Uid()));
            check();
        }
    }
}
