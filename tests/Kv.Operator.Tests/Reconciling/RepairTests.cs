using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

[Quick]
public sealed class RepairTests
{
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task A_member_on_a_dead_node_is_replaced_after_the_timeout(bool isEvicted, bool mayReadNodes)
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.CallFaultInjector.Forbid = call => !mayReadNodes && call.What == "get V1Node";
        harness.Kubelet.LoseNodeOf("demo-1");
        if (isEvicted)
            harness.Api.MarkDeleted<V1Pod>("demo-1");

        await harness.RunAsync(minutes: 9);
        Assert.True(harness.Members.IsVoter("demo-1"));
        await harness.RunAsync(minutes: 6);

        Assert.False(harness.Members.IsVoter("demo-1"));
        Assert.Equal(("Running", 3), (harness.Cluster!.Status.Phase, harness.Members.VoterCount));
        Assert.Equal("true", harness.ClaimOf("demo-1")!.GetLabel(Names.Retained));
    }

    [Theory]
    [InlineData("kv-node", "OOMKilled", "", false)]
    [InlineData("kv-node", "Error", "No space left on device", false)]
    [InlineData("kv-node", "Error", "kv-node: invalid configuration:\n  unknown flag", false)]
    [InlineData("istio-proxy", "Error", "", false)]
    [InlineData("kv-node", "Error", "checksum mismatch", true)]
    public async Task Only_crashes_that_may_be_caused_by_data_replace_a_volume(
        string container, string reason, string message, bool isReplaced)
    {
        using var harness = new Harness();
        await harness.SettleAsync();

        Crash(harness, container, reason, message, restarts: 9);
        await harness.RunAsync(minutes: 20);

        Assert.Equal(!isReplaced, harness.Members.IsVoter("demo-1"));
        Assert.DoesNotContain(harness.Events, each => each.Contains("RestartPod", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_member_without_room_for_its_repair_is_replaced_and_keeps_its_volume()
    {
        using var harness = new Harness();
        await harness.SettleAsync();

        Crash(harness, "kv-node", "Error", """damaged; no space left","exit-reason":"NoRoomToRepair"}""", restarts: 9);
        await harness.RunAsync(minutes: 1);
        Assert.False(harness.Members.IsVoter("demo-1"));
        harness.Kubelet.Frozen.Clear();
        await harness.SettleAsync();

        Assert.Equal("true", harness.ClaimOf("demo-1")!.GetLabel(Names.Retained));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_repair_is_restarted_only_if_it_makes_no_progress(bool isAdvancing)
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        Crash(harness, "kv-node", "Error", "", restarts: 0);
        harness.Api.Change<V1Pod>("demo-1", pod => pod.Status.ContainerStatuses![0].State = new() { Running = new() });
        harness.Members.Starting["demo-1"] = new StartStatus(StartPhase.Fetching, Bytes: 1, isAdvancing);

        await harness.RunAsync(minutes: 1);
        Assert.Contains("it is fetching", harness.Cluster!.Status.Message, StringComparison.Ordinal);
        await harness.RunAsync(minutes: 9);

        Assert.Equal(!isAdvancing, harness.Events.Any(each => each.Contains("RestartPod", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_rollout_is_taken_back_only_if_the_start_makes_no_progress(bool isAdvancing)
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.Change(cluster => cluster.Spec.Scheduling = new() { PriorityClassName = "a" });
        await harness.StepUntilAsync(() => Rolled() is not null);
        Start(harness, Rolled()!, new StartStatus(StartPhase.Fetching, Bytes: 1, isAdvancing));

        await harness.RunAsync(minutes: 12);

        Assert.Equal(isAdvancing, harness.Cluster!.Status.FailedRollout is null);

        string? Rolled() => harness.Api.All<V1Pod>().FirstOrDefault(pod => pod.Spec.PriorityClassName == "a")?.Name();
    }

    [Fact]
    public async Task A_rollout_does_not_stop_a_member_that_may_not_start_again()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        string before = harness.Api.All<V1Pod>().Single(pod => pod.Name() == "demo-2").Uid();

        harness.Members.DamagedFiles["demo-2"] = "wal";
        harness.Change(cluster => cluster.Spec.Scheduling = new() { PriorityClassName = "a" });
        await harness.RunAsync(minutes: 2);

        Assert.Contains(harness.Api.All<V1Pod>(), pod => pod.Uid() == before);
        Assert.Single(harness.Events, each => each.StartsWith("Warning FileDamaged", StringComparison.Ordinal));
        harness.Api.MarkDeleted<V1PersistentVolumeClaim>("data-demo-2");
        await harness.SettleAsync();
        Assert.All(harness.Api.All<V1Pod>(), pod => Assert.Equal("a", pod.Spec.PriorityClassName));
    }

    [Fact]
    public async Task Damaged_members_end_the_wait_for_a_wake_and_are_no_survivors()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.Change(cluster => cluster.Spec.Hibernated = true);
        await harness.RunAsync(minutes: 1);
        harness.Kubelet.Frozen.UnionWith(["demo-0", "demo-1"]);
        harness.Change(cluster => cluster.Spec.Hibernated = null);
        await harness.StepUntilAsync(() => harness.Api.All<V1Pod>().Count(pod => pod.Name() != "demo-2") == 2);

        Start(harness, "demo-0", new StartStatus(StartPhase.Waiting, Bytes: 0, IsAdvancing: false));
        Start(harness, "demo-1", new StartStatus(StartPhase.Waiting, Bytes: 0, IsAdvancing: false));
        harness.Restores.Ask("one", new RestoreOrigin { Survivor = new() { Member = "demo-0" } });
        await harness.RunAsync(minutes: 1);

        Assert.Null(harness.Cluster!.Status.Hibernation);
        Assert.Contains("has damaged files", harness.Restores["one"].Status.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_damaged_sole_member_is_not_said_to_have_lost_its_data()
    {
        using var harness = new Harness();
        harness.Change(cluster => cluster.Spec.Replicas = 1);
        await harness.SettleAsync();
        harness.Change(cluster => cluster.Spec.Hibernated = true);
        await harness.RunAsync(minutes: 1);
        harness.Kubelet.Frozen.Add("demo-0");
        harness.Change(cluster => cluster.Spec.Hibernated = null);
        await harness.StepUntilAsync(() => harness.Api.All<V1Pod>().Count > 0);

        Start(harness, "demo-0", new StartStatus(StartPhase.Waiting, Bytes: 0, IsAdvancing: false));
        harness.Restores.Ask("one", new RestoreOrigin { Survivor = new() });
        await harness.RunAsync(minutes: 1);

        Assert.Contains("run kubectl kv accept", harness.Restores["one"].Status.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restarts_that_a_member_recovered_from_do_not_count()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.Kubelet.Frozen.Add("demo-1");
        harness.Api.Change<V1Pod>("demo-1", pod => pod.Status.ContainerStatuses![0].RestartCount = 8);
        await harness.StepAsync();

        Crash(harness, "kv-node", "Error", "", restarts: 9);
        await harness.RunAsync(minutes: 1);

        Assert.True(harness.Members.IsVoter("demo-1"));
    }

    [Fact]
    public async Task The_volume_of_a_member_with_a_full_disk_can_be_expanded()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        Crash(harness, "kv-node", "Error", "No space left on device", restarts: 9);

        harness.Change(cluster => cluster.Spec.Storage.Size = "2Gi");
        await harness.RunAsync(minutes: 1);

        Assert.Equal(2L << 30, harness.ClaimOf("demo-1")!.Status.Capacity!["storage"].ToInt64());
    }

    [Fact]
    public async Task A_cluster_of_two_says_that_it_blocks_drains()
    {
        using var harness = new Harness(2);
        await harness.SettleAsync();

        Assert.Contains("block node drains", harness.Cluster!.Status.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_learner_that_never_started_loses_only_its_empty_volume_and_only_after_its_removal()
    {
        using var harness = new Harness();
        harness.Kubelet.Problems["demo-2"] = PodProblem.ImageMissing;
        await harness.RunAsync(minutes: 29);
        Assert.Null(harness.ClaimOf("demo-2")!.GetAnnotation(Names.InitializedFor));
        Assert.False(harness.Members.IsVoter("demo-2"));

        await harness.SettleAsync(); // SafetyInvariants rejects deleting the volume of a listed member.

        Assert.Equal(
            ["data-demo-0", "data-demo-1", "data-demo-3"],
            harness.Api.All<V1PersistentVolumeClaim>().Select(claim => claim.Name()));
    }

    [Fact]
    public async Task A_cluster_is_not_ready_while_a_member_answers_from_an_unready_pod()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        var endpoint = new MemberEndpoint("demo-1", new Uri("http://demo-1"), "demo-1");
        harness.Members.Impostors["demo-1"] = (await harness.Members.AskAsync(endpoint, CancellationToken.None))!;

        Crash(harness, "istio-proxy", "Error", "", restarts: 1);
        await harness.RunAsync(minutes: 1);

        V1Condition ready = harness.Cluster!.Status.Conditions!.Single(each => each.Type == "Ready");
        Assert.Matches("^False .*demo-1 to become ready.*istio-proxy", $"{ready.Status} {ready.Message}");
    }

    internal static void Crash(Harness harness, string container, string reason, string message, int restarts)
    {
        var crashed = new V1ContainerStatus
        {
            Name = container,
            RestartCount = restarts,
            State = new() { Terminated = new() { ExitCode = 1, Reason = reason, Message = message } },
        };
        harness.Kubelet.Frozen.Add("demo-1");
        harness.Api.Change<V1Pod>("demo-1", pod =>
        {
            pod.Status.Conditions = [];
            pod.Status.ContainerStatuses =
                [crashed, .. pod.Status.ContainerStatuses!.Where(each => each.Name != container)];
        });
    }

    internal static void Start(Harness harness, string name, StartStatus status)
    {
        harness.Kubelet.Frozen.Add(name);
        harness.Api.Change<V1Pod>(name, pod => pod.Status = new V1PodStatus
        {
            Phase = "Running",
            PodIP = "127.0.0.9",
            ContainerStatuses = [new() { Name = "kv-node", State = new() { Running = new() } }],
        });
        harness.Members.Starting[name] = status;
    }
}
