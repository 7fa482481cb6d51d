using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A member returns as it last served, and a bad spec blocks only its own change.</summary>
[Quick]
public sealed class WayBackTests : IAsyncLifetime
{
    private readonly Harness _world = new();
    private readonly SimulatedNodes _nodes;

    public WayBackTests() => _nodes = new SimulatedNodes(_world, 3, SimulatedNodes.Host);

    private KvClusterStatus Status => _world.Cluster!.Status;

    private V1Pod[] Pods => [.. _world.Api.All<V1Pod>().Where(pod => pod.GetLabel(Names.Member) is not null)];

    private string[] Uids => [.. Pods.Select(pod => pod.Uid())];

    public async ValueTask InitializeAsync() => await _world.SettleAsync();

    public ValueTask DisposeAsync()
    {
        _world.Dispose();
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData("flag", "spec.pod.flags failed on demo-2: it exited")]
    [InlineData("image", "spec.image failed on demo-2: its image mistyped")]
    [InlineData("small limit", "spec.resources.* ran out of memory")]
    [InlineData("large request", "spec.resources.* cannot be scheduled")]
    [InlineData("selector", "spec.scheduling.nodeSelector.* cannot be scheduled")]
    [InlineData("secret", "spec.auth.jwt failed on demo-2")]
    public async Task The_first_member_goes_back_and_the_status_names_the_change(string mistake, string message)
    {
        string[] before = Uids;

        await FailAsync(mistake);

        Assert.Matches(message, Status.Message);
        Assert.Equal(before[..2], Uids[..2]);
        Assert.Equal(3, Status.ReadyReplicas);
        before = Uids;
        Edit(Mistakes.Revert);
        await _world.SettleAsync();
        Assert.Equal(before, Uids);
        Assert.Single(Status.Settings!.Templates!);
        Assert.Null(Status.FailedRollout);
    }

    [Theory]
    [InlineData("time zone")]
    [InlineData("request above limit")]
    [InlineData("reserved flag")]
    [InlineData("quota")]
    public async Task A_refused_spec_stops_no_repair_and_removes_no_member(string mistake)
    {
        Edit(Mistakes.All[mistake] + (spec => spec.Replicas = 1));
        _world.RestartOperator();
        _world.Api.MarkDeleted<V1Pod>("demo-0");
        _world.Api.MarkDeleted<V1PersistentVolumeClaim>("data-demo-1");

        await _world.RunAsync(minutes: 5);

        Assert.Equal(["demo-0", "demo-2", "demo-3"], Pods.Select(pod => pod.Name()));
        Assert.Equal(("Invalid", 3), (Status.Phase, Status.ReadyReplicas));
        Assert.Contains(Status.Conditions!, each => each is { Type: "SpecValid", Status: "False" });
    }

    [Theory]
    [InlineData("flag")]
    [InlineData("image")]
    public async Task A_mistake_is_reported_before_the_window_and_a_reboot_replaces_no_pod(string mistake)
    {
        string[] before = Uids;
        Edit(spec => spec.RolloutWindows = Mistakes.Window());

        await FailAsync(mistake);
        _nodes.Names.ToList().ForEach(_nodes.SwitchOff);
        await _world.RunAsync(minutes: 3);
        _nodes.Names.ToList().ForEach(_nodes.Restore);
        await _world.RunAsync(minutes: 1);

        Assert.Contains("failed in a check", Status.Message, StringComparison.Ordinal);
        Assert.Equal(before, Uids);
        Assert.Empty(_world.Api.All<V1Job>());
    }

    [Fact]
    public async Task A_bad_flag_stops_a_member_only_once_and_new_members_never_get_it()
    {
        await FailAsync("flag");
        string[] before = Uids;

        Edit(spec => spec.Replicas = 4);
        await _world.RunAsync(minutes: 12);

        Assert.Equal(before, Uids[..3]);
        Assert.Equal((4, 1), (Status.ReadyReplicas, Status.FailedRollout!.Attempts));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_rollout_goes_on_once_its_image_exists(int replicas)
    {
        Edit(spec => spec.Replicas = replicas);
        await _world.SettleAsync();
        await FailAsync("image");

        _world.Kubelet.ProblemOf = _ => PodProblem.None;

        await _world.SettleAsync();
        Assert.Equal(_world.Cluster!.Spec.Image, Status.Image);
    }

    /// <summary>With a cache, each action is planned twice, and only the second plan is saved.</summary>
    [Fact]
    public async Task A_rollout_begins_once_its_failed_check_passes_in_the_window()
    {
        using var world = new Harness(isCacheBehind: true);
        await world.SettleAsync();
        world.Change(cluster => cluster.Spec.RolloutWindows = Mistakes.Window());
        world.Change(cluster => Mistakes.All["image"](cluster.Spec));
        await world.StepUntilAsync(() => world.Cluster!.Status.FailedRollout is not null, stepsMax: 20);

        world.Kubelet.ProblemOf = _ => PodProblem.None;
        world.Change(cluster => cluster.Spec.RolloutWindows = null);
        world.Clock.Advance(TimeSpan.FromMinutes(5));

        await world.SettleAsync(stepsMax: 100);
    }

    [Fact]
    public async Task A_sole_member_is_not_stopped_again_while_the_check_cannot_run()
    {
        Edit(spec => spec.Replicas = 1);
        await _world.SettleAsync();
        _world.Api.Forbids = made => made is V1Job ? "exceeded quota" : null;
        await FailAsync("image");

        for (int day = 0; day < 2; day++)
        {
            _world.Clock.Advance(TimeSpan.FromDays(1));
            await _world.RunAsync(minutes: 2);
        }

        Assert.Equal((1, 1), (Status.ReadyReplicas, Status.FailedRollout!.Attempts));
    }

    [Theory]
    [InlineData(false, "False")]
    [InlineData(true, "True")]
    public async Task A_policy_makes_a_spec_invalid_only_if_it_admits_the_old_one(bool refusesOld, string isValid)
    {
        _world.Api.Forbids = made => made is V1Pod pod && (refusesOld || pod.Spec.PriorityClassName is not null)
            ? throw new KubernetesException(new V1Status { Code = 422, Reason = "Invalid", Message = "no" }, "policy")
            : null;
        Edit(spec => (spec.Scheduling, spec.RolloutWindows) = (new() { PriorityClassName = "a" }, Mistakes.Window()));

        await _world.RunAsync(minutes: 1);

        Assert.Equal(isValid, Status.Conditions!.Single(each => each.Type == "SpecValid").Status);
    }

    [Fact]
    public async Task A_failed_check_stands_while_no_other_can_run()
    {
        string[] before = Uids;
        Edit(spec => spec.RolloutWindows = Mistakes.Window());
        await FailAsync("flag");

        _world.Api.Forbids = made => made is V1Job ? "exceeded quota" : null;
        Edit(spec => spec.RolloutWindows = null);
        await _world.RunAsync(minutes: 7);

        Assert.Equal(before, Uids);
    }

    [Fact]
    public async Task An_evicted_check_says_nothing_about_the_change()
    {
        _world.Kubelet.EvictsChecks = true;
        Edit(Mistakes.All["flag"] + (spec => spec.RolloutWindows = Mistakes.Window()));

        await _world.RunAsync(minutes: 1);

        Assert.Null(Status.FailedRollout);
        Assert.Single(_world.Api.All<V1Job>());
    }

    [Theory]
    [InlineData("node-4", "node-4")]
    [InlineData("mistyped", "node-3")]
    public async Task A_replacement_tries_the_nodes_that_the_old_volume_could_not_reach(string wanted, string reached)
    {
        _nodes.Add();
        _nodes.Add();
        Edit(spec => spec.Scheduling =
            new() { NodeSelector = new Dictionary<string, string> { [SimulatedNodes.Host] = wanted } });
        await _world.RunAsync(minutes: 12);

        _world.Api.MarkDeleted<V1PersistentVolumeClaim>($"data-{Status.FailedRollout!.Member}");
        await _world.StepUntilAsync(() => _world.Members.IsVoter("demo-3"), stepsMax: 400);

        Assert.Equal((reached, 4), (_nodes.Of("demo-3"), _world.Members.VoterCount));
    }

    [Fact]
    public async Task A_sole_member_is_not_stopped_again_for_a_change_that_no_check_can_judge()
    {
        Edit(spec => spec.Replicas = 1);
        await _world.SettleAsync();
        await FailAsync("small limit");
        string[] before = Uids;

        await _world.RunAsync(minutes: 7);

        Assert.Equal(before, Uids);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Nor_is_the_successor_of_that_sole_member(bool isRestored)
    {
        Edit(spec => spec.Replicas = 1);
        Disasters.AddSnapshot(_world);
        await _world.SettleAsync();
        await FailAsync("small limit");
        string failed = Status.FailedRollout!.Member!;
        _world.Restores.Confirms = true;

        if (isRestored)
            _world.Restores.Ask("one", SimulatedRestores.Daily);
        else
            _world.Api.MarkDeleted<V1PersistentVolumeClaim>($"data-{failed}");
        await _world.StepUntilAsync(() => Status.Members is [{ } only] && only.Name != failed);
        string[] before = Uids;
        await _world.RunAsync(minutes: 7);

        Assert.Contains(Assert.Single(Uids), before);
    }

    [Theory]
    [InlineData(PodProblem.OutOfMemory)]
    [InlineData(PodProblem.NotStarting)]
    [InlineData(null)]
    public async Task Members_whose_old_settings_no_longer_work_get_the_new_ones_at_any_time(PodProblem? problem)
    {
        _world.Kubelet.ProblemOf = pod => pod.PriorityClassName is null ? problem ?? default : default;
        _world.Api.Forbids = made => problem is null && made is V1Pod { Spec.PriorityClassName: null } ? "no" : null;
        _nodes.Names.ToList().ForEach(_nodes.Evict);
        await _world.RunAsync(minutes: 1);

        Edit(spec => (spec.Scheduling, spec.RolloutWindows) = (new() { PriorityClassName = "a" }, Mistakes.Window()));

        await _world.SettleAsync(stepsMax: 120);
        Assert.All(Pods, pod => Assert.Equal("a", pod.Spec.PriorityClassName));
    }

    [Fact]
    public async Task A_signing_key_that_one_member_has_dropped_does_not_return()
    {
        Edit(spec => spec.Auth = new() { Jwt = new() { SecretName = "leaked" } });
        await _world.SettleAsync();
        Edit(spec => spec.Auth!.Jwt!.SecretName = "fresh");
        await _world.StepUntilAsync(() => Status.Members!.DistinctBy(line => line.Served).Count() == 2);

        Edit(Mistakes.All["flag"] + (spec => spec.RolloutWindows = Mistakes.Window()));
        _nodes.Names.ToList().ForEach(_nodes.Evict);
        await _world.RunAsync(minutes: 2);

        Assert.Equal(3, Status.ReadyReplicas);
        Assert.All(Pods, pod => Assert.Contains(pod.Spec.Volumes, each => each.Secret?.SecretName == "fresh"));
    }

    [Fact]
    public async Task The_way_back_keeps_a_requirement_of_certificates_that_came_with_the_mistake()
    {
        Edit(spec => spec.Tls = new() { Client = new() { RequireClientCertificate = false } });
        await _world.SettleAsync();

        Edit(spec => spec.Tls!.Client!.RequireClientCertificate = true);
        await FailAsync("flag");

        V1Pod returned = Pods.Single(pod => pod.Name() == Status.FailedRollout!.Member);
        Assert.Contains("--client-cert-auth=true", returned.Spec.Containers[0].Args);
        Assert.Equal(3, Status.ReadyReplicas);
    }

    /// <summary>An earlier operator stored no templates.</summary>
    [Fact]
    public async Task Settings_that_the_status_lacks_are_read_from_the_pods_in_the_middle_of_a_rollout()
    {
        Edit(spec => (spec.Options, spec.Auth) = (new() { MaxTxnOps = 7 }, new() { Jwt = new() { SecretName = "a" } }));
        await _world.SettleAsync();
        (V1PodSpec old, string[] before) = (Pods[0].Spec, Uids);
        Edit(Mistakes.All["flag"] + (spec => spec.Options = null));
        await _world.StepUntilAsync(() => Pods.Any(pod => pod.Spec.Containers[0].Args.Contains(Mistakes.Flag)));

        _world.Change(cluster => cluster.Status.Settings = null);
        _world.Change(cluster => cluster.Status.Members!.ToList().ForEach(line => line.Served = null));
        await _world.RunAsync(minutes: 2);
        Assert.Equal(2, before.Intersect(Uids).Count());
        Assert.StartsWith("The change of the spec failed", Status.Message, StringComparison.Ordinal);
        _nodes.Names.ToList().ForEach(_nodes.Evict);
        await _world.RunAsync(minutes: 1);

        Assert.Equal(3, Status.ReadyReplicas);
        Assert.Equivalent(old.Containers[0].Args, Pods[0].Spec.Containers[0].Args, strict: true);
        Assert.Equivalent(old.Volumes, Pods[0].Spec.Volumes, strict: true);
    }

    private void Edit(Action<KvClusterSpec> change) => _world.Change(cluster => change(cluster.Spec));

    private async Task FailAsync(string mistake)
    {
        Edit(Mistakes.All[mistake]);
        await _world.StepUntilAsync(() => Status is { Phase: "Blocked", FailedRollout: not null }, stepsMax: 400);
    }
}
