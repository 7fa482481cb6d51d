using System.Text.Json;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A failing sidecar takes a pod out of the client Service, even if the member is healthy.</summary>
[Quick]
public sealed class SidecarTests
{
    private const string Image = "beside:1";

    [Theory]
    [InlineData(1, false, "ImagePullBackOff", "Now")]
    [InlineData(3, false, "ImagePullBackOff", "Today")]
    [InlineData(3, false, "CreateContainerConfigError", "Today")]
    [InlineData(1, true, "ImagePullBackOff", "Now")]
    [InlineData(3, true, "ImagePullBackOff", "Today")]
    public async Task A_sidecar_that_cannot_start_is_reported_and_soon_taken_back(
        int replicas, bool isProxy, string reason, string urgency)
    {
        using Harness world = await AddSidecarAsync(replicas, isProxy, reason);
        DateTimeOffset start = world.Clock.GetUtcNow();

        await world.StepUntilAsync(() => ProblemOf(world) is not null);
        Assert.Equal(urgency, ProblemOf(world)!.Urgency);
        Assert.Contains("the kubelet's words", ProblemOf(world)!.Message, Ordinal);

        await world.StepUntilAsync(() => IsTakenBack(world));
        Assert.InRange((world.Clock.GetUtcNow() - start).TotalSeconds, 20, 120);
        Assert.Null(ProblemOf(world));
    }

    [Fact]
    public async Task A_sidecar_that_crashes_gets_time_because_it_may_be_waiting_for_the_member()
    {
        using Harness world = await AddSidecarAsync(replicas: 1, isProxy: false, "CrashLoopBackOff");

        await world.RunAsync(minutes: 1);
        Assert.Null(ProblemOf(world));

        await world.RunAsync(minutes: 4);
        Assert.Equal("Now", ProblemOf(world)?.Urgency);
        Assert.Contains("its sidecar beside exited", ProblemOf(world)!.Message, Ordinal);

        await world.StepUntilAsync(() => IsTakenBack(world));
    }

    private static async Task<Harness> AddSidecarAsync(int replicas, bool isProxy, string reason)
    {
        var world = new Harness(replicas);
        await world.SettleAsync();
        world.Members.NeedSidecars = isProxy;
        world.Kubelet.SidecarWait = new() { Reason = reason, Message = "the kubelet's words" };
        world.Change(cluster => cluster.Spec.Pod =
            new() { Containers = [JsonElement.Parse($$"""{"name":"beside","image":"{{Image}}"}""")] });
        return world;
    }

    private static KvProblem? ProblemOf(Harness world) =>
        world.Cluster!.Status.Problems?.FirstOrDefault(each => each.Reason == Reasons.SidecarFailing);

    private static bool IsTakenBack(Harness world) =>
        world.Cluster!.Status.Problems?.Any(each => each.Reason == Reasons.RolloutStalled) == true &&
        world.Cluster.Status.ReadyReplicas == world.Cluster.Spec.Replicas &&
        world.Api.All<V1Pod>().All(pod => pod.Spec.Containers.Count == 1);
}
