using k8s.Models;
using Kv.Operator.Api;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>An action that a policy refuses holds up nothing that is safe without it, and the status names the cure.
/// </summary>
[Quick]
public sealed class PolicyTests : IDisposable
{
    private const string Banned = "kv-node:3.7.1";
    private const string Allowed = "kv-node:3.7.2";

    private readonly Harness _world = new();

    private KvClusterStatus Status => _world.Cluster!.Status;

    [Fact]
    public async Task An_allowed_version_brings_the_quorum_back()
    {
        await BanAsync("demo-1", "demo-2");
        await _world.RunAsync(minutes: 1);
        Assert.Contains("another spec.version", MessageOf("NotAllowed"), Ordinal);
        Assert.Contains("the API server refuses its pod", MessageOf("QuorumLost"), Ordinal);
        Assert.DoesNotContain("recover", MessageOf("QuorumLost"), Ordinal);

        _world.Change(cluster => cluster.Spec.Image = Allowed);
        await _world.StepUntilAsync(_world.Members.HasQuorum, stepsMax: 15);
        await _world.SettleAsync();

        Assert.Contains(_world.Events, each => each.Contains("demo-1 may not run its old image", Ordinal));
        Assert.DoesNotContain(_world.Reasons, each => each.Reason == "InvalidSpec");
    }

    [Fact]
    public async Task With_a_quorum_only_a_person_skips_the_snapshot_that_the_policy_refuses_too()
    {
        await BanAsync("demo-1");
        _world.Change(cluster => cluster.Spec.Image = Allowed);
        await _world.RunAsync(minutes: 5);
        Assert.False(_world.Members.IsUp("demo-1"));
        Assert.Contains("spec.upgrade.snapshotBefore to false", Status.Message, Ordinal);

        _world.Change(cluster => cluster.Spec.Upgrade = new() { SnapshotBefore = false });
        await _world.SettleAsync();
    }

    [Fact]
    public async Task With_a_quorum_a_failing_image_pull_only_delays_the_snapshot()
    {
        await BanAsync("demo-1");
        _world.Snapshots.RefusalOfPod = () => null;
        _world.Snapshots.LackImage = true;
        _world.Change(cluster => cluster.Spec.Image = Allowed);
        await _world.RunAsync(minutes: 5);
        Assert.False(_world.Members.IsUp("demo-1"));
        Assert.Contains("spec.upgrade.snapshotBefore to false", Status.Message, Ordinal);

        _world.Snapshots.LackImage = false;
        await _world.StepUntilAsync(() => _world.Members.IsUp("demo-1"), stepsMax: 30);

        Assert.True(Assert.Single(_world.Api.All<V1KvSnapshot>()).Status.Verified);
    }

    [Fact]
    public async Task A_snapshot_that_can_be_taken_lets_the_allowed_version_reach_the_member()
    {
        await BanAsync("demo-1");
        _world.Snapshots.RefusalOfPod = () => null;

        _world.Change(cluster => (cluster.Spec.Image, cluster.Spec.RolloutWindows) = (Allowed, Mistakes.Window()));
        await _world.StepUntilAsync(() => _world.Members.IsUp("demo-1"), stepsMax: 30);

        Assert.True(Assert.Single(_world.Api.All<V1KvSnapshot>()).Status.Verified);
    }

    [Fact]
    public async Task The_snapshot_is_not_skipped_for_a_version_that_is_refused_too()
    {
        SimulatedPolicy policy = await BanAsync("demo-1", "demo-2");
        policy.BannedImages.Add(Allowed);
        _world.Change(cluster => cluster.Spec.Image = Allowed);
        await _world.RunAsync(minutes: 5);

        policy.Lift();
        await _world.SettleAsync();

        Assert.True(Assert.Single(_world.Api.All<V1KvSnapshot>()).Status.Verified);
    }

    [Fact]
    public async Task A_full_store_is_compacted_and_reported_while_a_pod_is_refused()
    {
        await BanAsync("demo-1");
        _world.Members.Limits.DatabaseBytes = 1L << 40;
        _world.Members.Limits.TryWrite();

        await _world.RunAsync(minutes: 1);

        Assert.Equal(1, _world.CallFaultInjector.CountOf("compact"));
        Assert.Equal(0, _world.CallFaultInjector.CountOf("defragment"));
        Assert.Contains("until demo-1 answers again", MessageOf("StoreFull"), Ordinal);
        Assert.Contains(SimulatedPolicy.Denial, MessageOf("NotAllowed"), Ordinal);
    }

    [Fact]
    public async Task Several_refusals_leave_the_status_unchanged_from_pass_to_pass()
    {
        await BanAsync("demo-0", "demo-1", "demo-2");
        await _world.RunAsync(minutes: 2);
        int writes = _world.CallFaultInjector.WriteCount;

        await _world.RunAsync(minutes: 5);

        Assert.Equal(writes, _world.CallFaultInjector.WriteCount);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_volume_that_cannot_be_deleted_holds_up_no_rollout(bool isWebhookDown)
    {
        _world.Change(cluster => cluster.Spec.Replicas = 4);
        await _world.SettleAsync();
        var policy = new SimulatedPolicy(_world) { IsWebhookDown = isWebhookDown };
        policy.DeniedCall = "delete V1PersistentVolumeClaim";
        _world.Change(cluster => cluster.Spec.Replicas = 3);
        await _world.StepUntilAsync(() => Status.Phase == "Blocked");

        _world.Change(cluster => cluster.Spec.Image = Allowed);
        await _world.StepUntilAsync(
            () => _world.Api.All<V1Pod>().Count(pod => pod.Spec.Containers[0].Image == Allowed) == 3, stepsMax: 60);

        policy.Lift();
        await _world.SettleAsync();
    }

    [Theory]
    [InlineData("create V1PersistentVolumeClaim")]
    [InlineData("update V1Pod")]
    public async Task The_only_member_that_serves_clients_is_not_stopped_while_its_relief_is_refused(string call)
    {
        _world.Change(cluster => cluster.Spec.Replicas = 1);
        await _world.SettleAsync();
        var policy = new SimulatedPolicy(_world) { DeniedCall = call };

        _world.Change(cluster => (cluster.Spec.Replicas, cluster.Spec.Image) = (3, Allowed));
        await _world.RunAsync(minutes: 10);

        Assert.Equal(0, _world.CallFaultInjector.CountOf("delete V1Pod"));
        Assert.Contains("Change the policy", MessageOf("NotAllowed"), Ordinal);
        policy.Lift();
        await _world.SettleAsync();
    }

    [Fact]
    public async Task A_refused_snapshot_before_a_hibernation_holds_up_no_repair()
    {
        _world.Change(cluster => cluster.Spec.Snapshots = Disasters.Nightly());
        await _world.SettleAsync();
        _ = new SimulatedPolicy(_world) { DeniedCall = "create V1KvSnapshot" };
        _world.Change(cluster => cluster.Spec.Hibernated = true);
        await _world.RunAsync(minutes: 1);
        Assert.Contains(Names.HibernateWithoutSnapshot, MessageOf("NotAllowed"), Ordinal);

        _world.Api.Remove<V1Pod>("demo-1");

        await _world.StepUntilAsync(() => _world.Members.IsUp("demo-1"), stepsMax: 5);
    }

    public void Dispose() => _world.Dispose();

    /// <summary>Forms a cluster that takes snapshots, bans its image, and deletes the pods of these members.</summary>
    private async Task<SimulatedPolicy> BanAsync(params string[] members)
    {
        _world.Change(cluster => (cluster.Spec.Image, cluster.Spec.Snapshots) = (Banned, Disasters.Nightly()));
        await _world.SettleAsync();
        var policy = new SimulatedPolicy(_world) { BannedImages = { Banned } };
        Array.ForEach(members, _world.Api.Remove<V1Pod>);
        return policy;
    }

    private string MessageOf(string reason) =>
        Status.Problems?.FirstOrDefault(each => each.Reason == reason)?.Message ?? $"No {reason}: {_world.Tell()}";
}
