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

    [Fact]
    public async Task A_native_sidecar_with_a_wrong_image_is_soon_taken_back()
    {
        using Harness world = await AddSidecarAsync(replicas: 1, isProxy: true, "ImagePullBackOff");
        var native = JsonElement.Parse($$"""{"name":"beside","image":"{{Image}}","restartPolicy":"Always"}""");
        world.Change(cluster => cluster.Spec.Pod = new() { InitContainers = [native] });

        await world.RunAsync(minutes: 2);

        Assert.True(IsTakenBack(world), world.Tell());
    }

    [Fact]
    public async Task A_sidecar_that_restarts_in_an_old_pod_gets_time_too()
    {
        using Harness world = await AddSidecarAsync(replicas: 1, isProxy: false, "CrashLoopBackOff");
        V1ContainerStateWaiting? crash = world.Kubelet.SidecarWait;
        world.Kubelet.SidecarWait = null;
        await world.RunAsync(minutes: 5);

        world.Kubelet.SidecarWait = crash;
        await world.RunAsync(minutes: 1);
        Assert.Null(ProblemOf(world));

        await world.RunAsync(minutes: 2);
        Assert.NotNull(ProblemOf(world));
    }

    [Theory]
    [InlineData(4, 1, true)]
    [InlineData(3, 1, false)]
    [InlineData(9, 3600, false)]
    public async Task A_sidecar_in_a_loop_is_reported_although_its_pod_was_just_ready(
        int restarts, int secondsOfLastRun, bool isLoop)
    {
        using Harness world = await AddSidecarAsync(replicas: 1, isProxy: false, "CrashLoopBackOff");
        V1ContainerStateWaiting? crash = world.Kubelet.SidecarWait;
        world.Kubelet.SidecarWait = null;
        await world.RunAsync(minutes: 5);
        world.Kubelet.SidecarRestarts = (restarts, TimeSpan.FromSeconds(secondsOfLastRun));

        world.Kubelet.SidecarWait = crash;
        await world.RunAsync(minutes: 1);

        Assert.Equal(isLoop ? "Now" : null, ProblemOf(world)?.Urgency);
    }

    [Fact]
    public async Task A_pod_that_has_started_late_gets_time_for_another_pull()
    {
        using Harness world = await AddSidecarAsync(replicas: 1, isProxy: false, "ErrImagePull");
        await world.StepUntilAsync(() => ProblemOf(world) is not null);
        string uid = world.Api.All<V1Pod>().Single(pod => pod.Name() == "demo-0").Uid();
        world.Kubelet.Frozen.Add("demo-0");
        world.Clock.Advance(TimeSpan.FromMinutes(1));
        DateTime now = world.Clock.GetUtcNow().UtcDateTime;
        world.Api.Change<V1Pod>("demo-0", pod => pod.Status.ContainerStatuses[0].State.Running.StartedAt = now);

        await world.PassAsync();

        Assert.Contains(world.Api.All<V1Pod>(), pod => pod.Uid() == uid && pod.DeletionTimestamp() is null);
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
