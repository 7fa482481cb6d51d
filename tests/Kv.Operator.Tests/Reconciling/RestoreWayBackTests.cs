using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Informers;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Hosting.Controllers;
using Kv.Testing;
using static Kv.Operator.Api.RestorePhase;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Tests that the old data stays within reach when a restore meets other trouble.</summary>
[Quick]
public sealed class RestoreWayBackTests
{
    private static readonly string[] Old = ["demo-0", "demo-1", "demo-2"];

    [Fact]
    public async Task A_member_on_a_deleted_volume_is_replaced_before_it_is_stopped()
    {
        using Harness world = await StartAsync(replicas: 1);
        world.Restores.Ask("one", SimulatedRestores.Daily);
        await world.Restores.UntilAsync("one", AwaitingConfirmation);

        world.Api.MarkDeleted<V1PersistentVolumeClaim>("data-demo-0");
        world.Restores.Confirm("one");
        await world.Restores.UntilAsync("one", Done);

        Assert.Single(world.Cluster!.Status.OldVolumes!);
    }

    [Fact]
    public async Task A_rule_that_rejects_pods_after_the_plan_keeps_the_members_running()
    {
        using Harness world = await StartAsync();
        world.Restores.Ask("one", SimulatedRestores.Daily);
        await world.Restores.UntilAsync("one", AwaitingConfirmation);

        world.Api.Forbids = made => made is V1Pod ? "failed quota: q: must specify requests.cpu" : null;
        world.Restores.Confirm("one");
        await world.Restores.UntilAsync("one", Failed);

        Assert.Equal(0, world.CallFaultInjector.CountOf("delete V1Pod"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_slow_switch_is_aborted_only_if_the_new_member_makes_no_progress(bool isAdvancing)
    {
        using Harness world = await FailingSwitchAsync();
        RepairTests.Start(world, "demo-3", new StartStatus(StartPhase.Opening, Bytes: 1, isAdvancing));

        world.Clock.Advance(TimeSpan.FromMinutes(30));
        await world.RunAsync(minutes: 1);

        Assert.Equal(isAdvancing, world.Cluster!.Status.Recovery is not null);
    }

    [Theory]
    [InlineData("runs", 30, true)]
    [InlineData("runs", 40, false)] // The volume has 1Gi.
    [InlineData("runs again", 30, false)]
    [InlineData("has just ended", 15, true)]
    [InlineData("ended long ago", 15, false)]
    public async Task The_time_to_detach_a_volume_is_added_to_the_deadline(string step, int minutes, bool waits)
    {
        using Harness world = await FailingSwitchAsync();
        world.Kubelet.Frozen.Add("demo-3");
        world.Clock.Advance(TimeSpan.FromMinutes(minutes));
        DateTime end = world.Clock.GetUtcNow().UtcDateTime.AddMinutes(step == "ended long ago" ? -minutes : 0);
        V1ContainerState state = step is "runs" or "runs again"
            ? new() { Running = new() }
            : new() { Terminated = new() { FinishedAt = end } };
        world.Api.Change<V1Pod>("demo-3", pod =>
        {
            pod.Status.ContainerStatuses =
                [new() { Name = "kv-node", State = new() { Waiting = new() { Reason = "PodInitializing" } } }];
            pod.Status.InitContainerStatuses =
                [new() { Name = "detach", State = state, RestartCount = step == "runs again" ? 1 : 0 }];
        });

        await world.RunAsync(minutes: 1);

        Assert.Equal(waits, world.Cluster!.Status.Recovery is not null);
    }

    [Fact]
    public void The_end_of_a_recovery_that_keeps_the_ID_wakes_the_schedule()
    {
        var recovered = new V1KvCluster { Metadata = new(), Status = new() { LastRecovery = new() { Number = 1 } } };
        var change = new EntityChange<V1KvCluster>(
            WatchEventType.Modified, new V1KvCluster { Metadata = new() }, recovered);

        Assert.True(SnapshotScheduleController.Matters(change));
    }

    [Fact]
    public async Task A_restore_during_a_failed_rollout_uses_the_settings_that_work()
    {
        using Harness world = await StartAsync();
        world.Kubelet.BadImages.Add("bad:3.7.2");
        world.Change(cluster => cluster.Spec.Image = "bad:3.7.2");
        await world.RunAsync(minutes: 3);

        world.Restores.Confirms = true;
        world.Restores.Ask("one", SimulatedRestores.Daily);
        await world.Restores.UntilAsync("one", Done);

        await world.StepUntilAsync(() => world.Cluster!.Status is { Phase: "Blocked", ReadyReplicas: 3 });
        Assert.Equal(1, world.Members.Discards);
    }

    [Fact]
    public async Task A_recovery_during_a_rollout_is_no_change_from_outside()
    {
        using Harness world = await StartAsync();
        world.Change(cluster => cluster.Spec.Image = "kv-node:3.7.2");
        await world.StepUntilAsync(() => world.Cluster!.Status.MembersBeforeRoll is not null);
        foreach (string lost in Old[1..])
            world.Kubelet.Problems[lost] = PodProblem.NotStarting;
        await world.RunAsync(minutes: 3);

        world.Restores.Confirms = true;
        world.Restores.Ask("one", new RestoreOrigin { Survivor = new() { Member = "demo-0" } });
        await world.Restores.UntilAsync("one", Done);
        await world.SettleAsync();

        Assert.DoesNotContain(world.Reasons, each => each.Reason == "MembersChanged");
    }

    [Fact]
    public async Task Old_volumes_are_those_of_the_last_restore_after_a_lost_status()
    {
        using Harness world = await StartAsync();
        world.Restores.Confirms = true;
        world.Restores.Ask("one", SimulatedRestores.Daily);
        await world.SettleAsync();
        world.Change(cluster => cluster.Status = new KvClusterStatus());
        await world.SettleAsync();
        world.Restores.Ask("two", SimulatedRestores.Daily);
        await world.SettleAsync();

        // The first cluster has the higher term, because a restored one begins at term 1.
        world.Kubelet.LastEntries["demo-0"] = (9, 90_000);
        world.Kubelet.LastEntries["demo-4"] = (8, 80_000);
        world.Restores.Ask("back", new RestoreOrigin { OldVolumes = new() });
        await world.Restores.UntilAsync("back", Done);

        Assert.Equal("demo-4", world.Restores["back"].Status.Basis!.Member);
    }

    [Fact]
    public async Task Members_that_a_failed_switch_has_stopped_get_time_to_start()
    {
        using Harness world = await FailingSwitchAsync();
        Disasters.Recover(world, "demo-0");
        await world.StepUntilAsync(() => world.Cluster!.Status.LastRecovery is not null);

        Array.ForEach(Old, member => world.Kubelet.Problems[member] = PodProblem.NotStarting);
        await world.RunAsync(minutes: 2);
        world.Kubelet.Problems.Clear();
        await world.RunAsync(minutes: 3);

        Assert.Equal(0, world.Members.Discards);
        Assert.All(Old, member => Assert.True(world.Members.IsVoter(member)));
    }

    [Fact]
    public async Task A_restore_that_is_asked_during_a_failing_switch_gets_a_plan()
    {
        using Harness world = await FailingSwitchAsync();

        world.Restores.Ask("two", SimulatedRestores.Daily);
        world.Api.Remove<V1KvRestore>("one");
        await world.RunAsync(minutes: 5);

        Assert.Equal(AwaitingConfirmation, world.Restores["two"].Status.Phase);
    }

    [Fact]
    public async Task A_cluster_that_loses_its_status_with_all_volumes_fenced_can_return_to_them()
    {
        using Harness world = await AllFencedAsync();
        world.Change(cluster => cluster.Status = new KvClusterStatus());
        await world.RunAsync(minutes: 3);
        Assert.Contains("oldVolumes", world.Cluster!.Status.Message, StringComparison.Ordinal);

        world.Restores.Ask("back", new RestoreOrigin { OldVolumes = new() });
        await world.SettleAsync();

        Assert.Equal(Done, world.Restores["back"].Status.Phase);
    }

    [Fact]
    public async Task A_cluster_that_is_deleted_with_all_volumes_fenced_can_resume()
    {
        using Harness world = await AllFencedAsync();
        await world.DeleteAsync();

        world.Apply(new KvClusterSpec { Replicas = 1 });
        await world.SettleAsync();

        Assert.True(world.Members.IsVoter("demo-3"));
    }

    private static async Task<Harness> StartAsync(int replicas = 3)
    {
        var world = new Harness(replicas);
        Disasters.AddSnapshot(world);
        await world.SettleAsync();
        return world;
    }

    private static async Task<Harness> FailingSwitchAsync()
    {
        Harness world = await StartAsync();
        world.Restores.Ask("one", SimulatedRestores.Daily);
        await world.Restores.UntilAsync("one", AwaitingConfirmation);
        world.Kubelet.Problems["demo-3"] = PodProblem.Crashing;
        world.Restores.Confirm("one");
        await world.RunAsync(minutes: 3);
        return world;
    }

    private static async Task<Harness> AllFencedAsync()
    {
        Harness world = await StartAsync();
        world.Restores.Confirms = true;
        world.Restores.Ask("one", SimulatedRestores.Daily);
        await world.StepUntilAsync(() => world.ClaimOf("demo-2")!.GetAnnotation(Names.Fenced) is not null);
        return world;
    }
}
