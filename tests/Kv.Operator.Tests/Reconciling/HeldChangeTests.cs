using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Whatever starts the members again does so with the settings that have served, while a change has failed,
/// is refused, or waits for its window.</summary>
[Quick]
public sealed class HeldChangeTests
{
    private const string Good = "--audit-log-output=stdout";

    public static MatrixTheoryData<string, string> Cases =>
        new(["failed", "refused", "waiting"], ["restore", "survivor", "hibernation", "replacement"]);

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task No_pod_gets_a_held_change_and_a_slow_start_is_left_alone(string hold, string operation)
    {
        using var world = new Harness();
        Disasters.AddSnapshot(world);
        await world.SettleAsync();
        world.Change(cluster => Hold(cluster.Spec, hold));
        await world.RunAsync(minutes: 1);
        int seen = world.Api.Journal.Count;
        world.Restores.Confirms = true;
        world.Kubelet.Frozen.Add("demo-3");

        await BeginAsync(world, operation);
        await world.StepUntilAsync(
            () => operation == "hibernation" || world.Api.All<V1Pod>().Any(pod => pod.Name() == "demo-3"));
        await world.RunAsync(minutes: 1);
        world.Kubelet.Frozen.Clear();
        await world.StepUntilAsync(
            () => new ClusterView(JsonNode.Parse(KubernetesJson.Serialize(world.Cluster))!).IsUp);
        await world.RunAsync(minutes: 2);

        V1Pod[] pods =
        [
            .. world.Api.Journal.Skip(seen).Select(change => change.Object).OfType<V1Pod>()
                .Where(pod => pod.GetLabel(Names.Member) is not null).DistinctBy(pod => pod.Uid()),
        ];
        Assert.DoesNotContain(pods, pod => pod.Spec.Containers[0].Args.Any(each => each is Mistakes.Flag or Good));
        Assert.Equal(operation == "hibernation" ? 0 : 1, pods.Count(pod => pod.Name() == "demo-3"));
    }

    [Fact]
    public async Task A_window_that_opens_does_not_restart_a_restored_member_that_is_starting()
    {
        using var world = new Harness();
        Disasters.AddSnapshot(world);
        await world.SettleAsync();
        world.Change(cluster => Hold(cluster.Spec, "waiting"));
        world.Restores.Confirms = true;
        world.Kubelet.Frozen.Add("demo-3");
        await BeginAsync(world, "restore");
        await world.StepUntilAsync(() => Restored() is not null);
        string? before = Restored();

        world.Change(cluster => cluster.Spec.RolloutWindows = null);
        await world.RunAsync(minutes: 1);

        Assert.Equal(before, Restored());

        string? Restored() => world.Api.All<V1Pod>().FirstOrDefault(pod => pod.Name() == "demo-3")?.Uid();
    }

    private static void Hold(KvClusterSpec spec, string hold)
    {
        spec.Pod = new() { Flags = [hold == "failed" ? Mistakes.Flag : Good] };
        spec.RolloutWindows = hold == "waiting" ? Mistakes.Window() : null;
        if (hold == "refused")
            Mistakes.All["time zone"](spec);
    }

    private static async Task BeginAsync(Harness world, string operation)
    {
        switch (operation)
        {
            case "restore":
                world.Restores.Ask("one", SimulatedRestores.Daily);
                break;
            case "survivor":
                world.Api.MarkDeleted<V1PersistentVolumeClaim>("data-demo-2");
                Disasters.LoseQuorum(world);
                await world.RunAsync(minutes: 2);
                world.Restores.Ask("one", new RestoreOrigin { Survivor = new() });
                break;
            case "hibernation":
                world.Change(cluster => cluster.Spec.Hibernated = true);
                await world.RunAsync(minutes: 1);
                world.Change(cluster => cluster.Spec.Hibernated = null);
                break;
            default:
                world.Api.MarkDeleted<V1PersistentVolumeClaim>("data-demo-2");
                break;
        }
    }
}
