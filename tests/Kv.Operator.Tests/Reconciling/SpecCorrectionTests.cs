using k8s.Models;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>If a member cannot start because of its spec, correcting the spec must take effect immediately.</summary>
[Quick]
public sealed class SpecCorrectionTests
{
    private const long Room = 3L << 30;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restore_that_ran_out_of_space_succeeds_after_volume_expansion(bool growsOnMountOnly)
    {
        using var harness = new Harness();
        harness.Kubelet.GrowsOnMountOnly = growsOnMountOnly;
        harness.Kubelet.RoomNeeded["demo-0"] = Room;
        Disasters.AddSnapshot(harness);
        harness.Change(cluster => cluster.Spec.Bootstrap = Disasters.Begin("daily"));
        await harness.StepUntilAsync(() => IsBlocked(harness, BlockReason.RestoreFailed));

        harness.Change(cluster => cluster.Spec.Storage.Size = "5Gi");

        await harness.SettleAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_survivor_copy_that_ran_out_of_space_succeeds_after_volume_expansion(
        bool growsOnMountOnly)
    {
        using Harness harness = await LostAsync();
        harness.Kubelet.GrowsOnMountOnly = growsOnMountOnly;
        harness.Kubelet.RoomNeeded["demo-0"] = Room;
        Disasters.Recover(harness, "demo-0");
        await harness.StepUntilAsync(() => IsBlocked(harness, BlockReason.RecoveryFailed));

        harness.Change(cluster => cluster.Spec.Storage.Size = "5Gi");

        await harness.SettleAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_cluster_whose_volumes_are_all_full_comes_back_when_they_are_made_larger(bool growsOnMountOnly)
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        ulong first = harness.Members.Members[0].Id;
        harness.Kubelet.GrowsOnMountOnly = growsOnMountOnly;
        foreach (V1Pod pod in harness.Api.All<V1Pod>())
            harness.Kubelet.RoomNeeded[pod.Name()] = Room;
        await harness.StepUntilAsync(() => IsBlocked(harness, BlockReason.QuorumLost));

        harness.Change(cluster => cluster.Spec.Storage.Size = "5Gi");
        await harness.SettleAsync();

        Assert.Equal(first, harness.Members.Members[0].Id);
    }

    [Fact]
    public async Task A_full_volume_that_cannot_be_expanded_is_reported()
    {
        using var harness = new Harness();
        harness.Kubelet.RoomNeeded["demo-0"] = Room;
        harness.Api.Add(new V1StorageClass
        {
            Metadata = new()
            {
                Name = "fixed",
                Annotations = new Dictionary<string, string>
                {
                    ["storageclass.kubernetes.io/is-default-class"] = "true",
                },
            },
        });
        Disasters.AddSnapshot(harness);
        harness.Change(cluster => cluster.Spec.Bootstrap = Disasters.Begin("daily"));
        await harness.StepUntilAsync(() => IsBlocked(harness, BlockReason.RestoreFailed));

        harness.Change(cluster => cluster.Spec.Storage.Size = "5Gi");

        await harness.StepUntilAsync(() => harness.Cluster!.Status.Message!.EndsWith(
            "The storage class does not allow volume expansion.", StringComparison.Ordinal));
    }

    /// <summary>Covers both recovery steps that start the survivor.</summary>
    [Theory]
    [InlineData(RecoveryStep.Forcing)]
    [InlineData(RecoveryStep.Restarting)]
    public async Task A_survivor_whose_image_cannot_be_fetched_goes_on_when_that_is_corrected(RecoveryStep step)
    {
        using Harness harness = await LostAsync();
        Disasters.Recover(harness, "demo-0");
        await harness.StepUntilAsync(() => harness.Cluster!.Status.Recovery?.Step == step.ToString());
        harness.Kubelet.BadImages.Add(harness.Cluster!.Status.Image!);
        await harness.RunAsync(minutes: 1);
        Assert.Equal(step.ToString(), harness.Cluster!.Status.Recovery?.Step);

        harness.Change(cluster => cluster.Spec.Image = "mirror:3.7.1");

        await harness.SettleAsync();
    }

    /// <summary>A failed compaction frees no space, and does not show that the database is full of live data.
    /// </summary>
    [Fact]
    public async Task A_failed_compaction_is_reported_and_retried_soon()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        Disasters.SetDatabaseSizes(harness, 100L << 30);
        harness.Members.FullOfHistory.UnionWith(harness.Members.StoreBytes.Keys);
        harness.Members.Alarms.Add(new ObservedAlarm(harness.Members.Members[0].Id, AlarmKind.NoSpace));
        DateTimeOffset start = harness.Clock.GetUtcNow();
        harness.CallFaultInjector.Strike =
            CallFaultStrategies.Once(call => call.What == "compact", CallFault.LostBefore);

        await harness.SettleAsync();

        Assert.True(harness.Clock.GetUtcNow() - start < TimeSpan.FromMinutes(2));
        string reported = Assert.Single(harness.Events, each =>
            each.StartsWith($"Warning {nameof(BlockReason.StoreFull)} ", StringComparison.Ordinal));
        Assert.Contains("Compaction failed", reported, StringComparison.Ordinal);
    }

    private static async Task<Harness> LostAsync()
    {
        var harness = new Harness();
        await harness.SettleAsync();
        Disasters.LoseQuorum(harness);
        return harness;
    }

    private static bool IsBlocked(Harness harness, BlockReason obstacle) => harness.Cluster!.Status.Conditions?
        .Any(each => each is { Type: "Degraded", Status: "True" } && each.Reason == obstacle.ToString()) == true;
}
