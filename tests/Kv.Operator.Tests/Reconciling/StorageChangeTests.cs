using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

[Quick]
public sealed class StorageChangeTests
{
    [Fact]
    public async Task A_file_system_gets_time_to_grow_online_and_is_remounted_only_once()
    {
        using Harness harness = await GrowingAsync();
        var pending = new V1PersistentVolumeClaimCondition
        {
            Type = "FileSystemResizePending",
            Status = "True",
            LastTransitionTime = harness.Clock.GetUtcNow().UtcDateTime,
        };
        harness.Api.Change<V1PersistentVolumeClaim>("data-demo-0", claim => claim.Status.Conditions = [pending]);

        await harness.RunAsync(minutes: 4);
        Assert.Equal(1, harness.Invariants.CreatedOf<V1Pod>());
        Assert.Contains("restarted once", harness.Cluster!.Status.Message, StringComparison.Ordinal);
        await harness.RunAsync(minutes: 15);
        Assert.Equal(2, harness.Invariants.CreatedOf<V1Pod>());
    }

    [Fact]
    public async Task A_larger_volume_is_not_ready_until_its_member_has_the_larger_quota()
    {
        using var harness = new Harness(1);
        await harness.SettleAsync();
        long? quota = harness.Cluster!.Status.DefaultQuota;

        harness.Change(cluster => cluster.Spec.Storage.Size = "100Gi");
        await harness.StepUntilAsync(() => harness.Cluster is { Status.Phase: "Running" } cluster &&
            cluster.Status.ObservedGeneration == cluster.Generation());

        Assert.True(harness.Cluster.Status.DefaultQuota > quota);
        Assert.Equal(2, harness.Invariants.CreatedOf<V1Pod>());
    }

    [Theory]
    [InlineData(null, null, 32)]
    [InlineData("8d4c7f2a91be03d5", 3, 32)]
    [InlineData("8d4c7f2a91be03d5", 8, 8)]
    [InlineData("8d4c7f2a91be03d5", null, 8)]
    public void A_cluster_at_the_former_cap_of_the_quota_stays_there(string? id, int? recordedGib, long expectedGib)
    {
        var cluster = new V1KvCluster
        {
            Spec = new KvClusterSpec { Storage = new StorageSpec { Size = "100Gi" } },
            Status = new KvClusterStatus { ClusterId = id, DefaultQuota = (long?)recordedGib << 30 },
        };

        Assert.Equal(expectedGib << 30, new ClusterLayout(cluster, new OperatorDefaults()).DefaultQuotaBytes);
    }

    [Theory]
    [InlineData(false, "matches its spec")]
    [InlineData(true, "requests 107374182400 bytes and cannot shrink")]
    public async Task A_lowered_size_is_applied_or_reported(bool isRefused, string expected)
    {
        using Harness harness = await GrowingAsync();
        harness.CallFaultInjector.Forbid = call => isRefused && call.What == "update V1PersistentVolumeClaim";

        harness.Change(cluster => cluster.Spec.Storage.Size = "1Gi");
        await harness.RunAsync(minutes: 3);

        Assert.Contains(expected, harness.Cluster!.Status.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1", "Invalid")]
    [InlineData("1073741824", "Running")]
    public async Task A_size_whose_unit_was_forgotten_is_refused(string size, string phase)
    {
        using var harness = new Harness(1);
        harness.Change(cluster => cluster.Spec.Storage.Size = size);

        await harness.RunAsync(minutes: 3);

        Assert.Equal(phase, harness.Cluster!.Status.Phase);
    }

    [Theory]
    [InlineData("typo", "fast")]
    [InlineData("typo", null)]
    [InlineData(null, "fast")]
    public async Task A_storage_class_can_be_corrected_before_there_is_data(string? wrong, string? right)
    {
        using var harness = new Harness(1);
        harness.Change(cluster => cluster.Spec.Storage.StorageClassName = wrong);
        harness.Kubelet.Problems["demo-0"] = PodProblem.Unschedulable;
        await harness.RunAsync(minutes: 2);

        harness.Change(cluster => cluster.Spec.Storage.StorageClassName = right);
        await harness.RunAsync(minutes: 2);
        harness.Kubelet.Problems.Clear();
        await harness.SettleAsync();

        Assert.Equal(right, harness.ClaimOf("demo-0")!.Spec.StorageClassName);
    }

    [Fact]
    public async Task An_adopting_cluster_can_correct_its_storage_class()
    {
        using var harness = new Harness(1);
        harness.Members.BeginWithEtcd(3);
        var source = new EtcdSource { Endpoints = ["http://etcd-0.etcd:2379"], Finalize = true };
        harness.Change(cluster => cluster.Spec.Bootstrap = new BootstrapSpec { FromEtcd = source });
        harness.Change(cluster => cluster.Spec.Storage.StorageClassName = "typo");
        harness.Kubelet.Problems["demo-0"] = PodProblem.Unschedulable;
        await harness.RunAsync(minutes: 2);

        harness.Change(cluster => cluster.Spec.Storage.StorageClassName = "fast");
        await harness.SettleAsync(stepsMax: 100);

        Assert.Equal("fast", Assert.Single(harness.Api.All<V1PersistentVolumeClaim>()).Spec.StorageClassName);
    }

    private static async Task<Harness> GrowingAsync()
    {
        var harness = new Harness(1);
        await harness.SettleAsync();
        harness.Kubelet.Frozen.Add("data-demo-0");
        harness.Change(cluster => cluster.Spec.Storage.Size = "100Gi");
        await harness.RunAsync(minutes: 1);
        return harness;
    }
}
