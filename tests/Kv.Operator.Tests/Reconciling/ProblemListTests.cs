using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>The rule that picks the action hides no other fact.</summary>
[Quick]
public sealed class ProblemListTests
{
    [Fact]
    public async Task Each_problem_is_listed_the_worst_first_and_leaves_with_its_cause()
    {
        using var world = new Harness(replicas: 5);
        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory("64Mi", "1Gi"));
        await world.SettleAsync();

        world.Kubelet.Problems["demo-1"] = PodProblem.Unschedulable;
        world.Kubelet.Problems["demo-2"] = PodProblem.ImageMissing;
        world.Members.Limits.MemoryBytes = 2L << 30;
        await world.RunAsync(minutes: 1);

        string[] reasons = [.. world.Cluster!.Status.Problems!.Select(each => each.Reason)];
        Assert.Equal("StoreFull", reasons[0]);
        Assert.Equal(["PodImageMissing", "PodUnschedulable", "StoreFull"], reasons.Order());

        world.Kubelet.Problems.Clear();
        world.Members.Limits.MemoryBytes = 0;
        await world.SettleAsync();
        Assert.Null(world.Cluster!.Status.Problems);
    }

    [Fact]
    public async Task A_paused_cluster_says_that_it_is_full()
    {
        using var world = new Harness();
        await world.SettleAsync();
        world.Change(cluster => cluster.Spec.Paused = true);

        world.Members.Alarms.Add(new ObservedAlarm(world.Members.Leader, AlarmKind.NoSpace));
        await world.RunAsync(minutes: 1);

        KvProblem problem = Assert.Single(world.Cluster!.Status.Problems!);
        Assert.Contains("spec.paused", problem.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("spec.paused")]
    [InlineData("rollout window")]
    [InlineData("demo-1 to be healthy")]
    [InlineData("snapshot before the upgrade")]
    public async Task A_safeguard_that_holds_a_rollout_says_so(string hold)
    {
        using var world = new Harness();
        world.Change(cluster => cluster.Spec.Image = "kv-node:3.7.1");
        world.Change(cluster => cluster.Spec.Snapshots = Disasters.Nightly());
        await world.SettleAsync();

        world.Change(cluster => Hold(world, cluster.Spec, hold));
        for (int step = 0; step < 4; step++)
            await world.StepAsync();

        V1Condition? updated = StoredConditions.Find(world.Cluster!.Status, "MembersUpdated");
        Assert.Equal("False", updated?.Status);
        Assert.Contains(hold, updated?.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task The_members_count_as_updated_only_when_the_last_one_runs_with_the_change(int replicas)
    {
        using var world = new Harness(replicas);
        await world.SettleAsync();
        string[] before = [.. world.Api.All<V1Pod>().Select(pod => pod.Uid())];

        world.Change(cluster => cluster.Spec.Options = new() { MaxTxnOps = 7 });
        await world.StepUntilAsync(() => SitePair.ReasonOf(world, "MembersUpdated") == "Outdated");
        await world.StepUntilAsync(() => SitePair.ReasonOf(world, "MembersUpdated") == "AllUpdated");

        IEnumerable<V1Pod> renewed = world.Api.All<V1Pod>().ExceptBy(before, pod => pod.Uid());
        Assert.Equal(replicas, renewed.Count(pod => world.Members.IsUp(pod.Name())));
    }

    private static void Hold(Harness world, KvClusterSpec spec, string hold)
    {
        if (hold == "snapshot before the upgrade")
        {
            (spec.Image, world.Snapshots.Awaited) = ("kv-node:3.7.2", "Its pod cannot start.");
            return;
        }

        spec.Options = new() { MaxTxnOps = 99 };
        spec.Paused = hold == "spec.paused";
        spec.RolloutWindows = hold == "rollout window" ? Mistakes.Window() : null;
        if (hold == "demo-1 to be healthy")
            world.Kubelet.LoseNodeOf("demo-1");
    }
}
