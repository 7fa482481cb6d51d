using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Members whose start, snapshot or defragmentation takes longer than the planner's deadlines.</summary>
[Quick]
public sealed class CatchUpTests : IDisposable
{
    /// <summary>90% of the default quota.</summary>
    private const long FullBytes = 690L << 20;

    private readonly Harness _world = new();
    private long _samples;

    private int Restarts => _world.Events.Count(each => each.Contains("RestartPod", Ordinal));

    [Fact]
    public async Task A_voter_is_restarted_only_after_its_snapshot_has_stalled()
    {
        await _world.SettleAsync();
        CatchUp("demo-1", Receiving);

        await _world.RunAsync(minutes: 10);
        _world.RestartOperator();
        await _world.RunAsync(minutes: 1);
        Assert.Matches("loading a snapshot, and has processed 4 GiB", _world.Cluster!.Status.Message);
        _world.Members.CatchingUp["demo-1"] = () => Receiving(_samples);
        await _world.RunAsync(minutes: 1);
        Assert.Equal(0, Restarts);
        await _world.RunAsync(minutes: 2);

        Assert.Equal(1, Restarts);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(0, 1)]
    public async Task Transfers_that_begin_again_and_again_are_no_progress(int failed, int completed)
    {
        await _world.SettleAsync();
        CatchUp("demo-1", sample =>
            Receiving(sample) with { FailedTransfers = sample * failed, CompletedTransfers = sample * completed });

        await _world.RunAsync(minutes: 4);

        Assert.Equal(1, Restarts);
    }

    [Fact]
    public async Task A_burst_of_failures_does_not_count_against_the_long_transfer_after_it()
    {
        await _world.SettleAsync();
        CatchUp("demo-1", sample => Receiving(sample) with { FailedTransfers = sample == 1 ? 0 : 20 });

        await _world.RunAsync(minutes: 5);

        Assert.Equal(0, Restarts);
    }

    [Fact]
    public async Task An_image_that_counts_no_bytes_gets_an_hour()
    {
        await _world.SettleAsync();
        CatchUp("demo-1", _ => new CatchUpMetrics { IsBusy = true });

        await SkipAsync(minutes: 55);
        Assert.Equal(0, Restarts);
        await SkipAsync(minutes: 5);

        Assert.Equal(1, Restarts);
    }

    [Theory]
    [InlineData(100, 0)]
    [InlineData(0, 1)]
    public async Task A_voter_that_applies_the_log_is_restarted_only_if_its_lag_does_not_fall(int gain, int restarts)
    {
        await _world.SettleAsync();
        foreach (string member in new[] { "demo-0", "demo-2" })
        {
            MemberReport report = await ReportOfAsync(member);
            _world.Members.Impostors[member] =
                report with { Answer = report.Answer with { RaftIndex = 100_000, AppliedIndex = 100_000 } };
        }

        CatchUp("demo-1", sample => new CatchUpMetrics { SnapshotBytes = 0, AppliedIndex = sample * gain });
        await _world.RunAsync(minutes: 4);

        Assert.Equal(restarts, Restarts);
    }

    [Fact]
    public async Task A_long_start_survives_a_missed_query_but_not_a_lasting_silence()
    {
        await _world.SettleAsync();
        RepairTests.Start(_world, "demo-1", new StartStatus(StartPhase.Verifying, 600 << 20, IsAdvancing: true));
        await SkipAsync(minutes: 20);

        _world.Members.Starting.Clear();
        await _world.RunAsync(minutes: 1);
        Assert.Contains("verifying its database, and has processed 512 MiB", _world.Cluster!.Status.Message, Ordinal);
        await _world.RunAsync(minutes: 2);

        Assert.Equal(1, Restarts);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_learner_outlasts_its_deadline_only_while_it_advances(bool isAdvancing)
    {
        await UntilPodAsync("demo-2");
        CatchUp("demo-2", sample => Receiving(isAdvancing ? sample : 1));

        await SkipAsync(minutes: 40);

        Assert.Equal(isAdvancing ? 0 : 1, _world.CallFaultInjector.CountOf("remove"));
    }

    [Fact]
    public async Task A_rollout_is_not_stalled_by_a_member_that_advances()
    {
        await _world.SettleAsync();
        _world.Change(cluster => cluster.Spec.Scheduling = new() { PriorityClassName = "a" });
        await _world.StepUntilAsync(() => Rolled() is not null);
        CatchUp(Rolled()!, Receiving);

        await SkipAsync(minutes: 20);

        Assert.DoesNotContain(_world.Reasons, each => each.Reason == nameof(BlockReason.RolloutStalled));

        string? Rolled() => _world.Api.All<V1Pod>().FirstOrDefault(pod => pod.Spec.PriorityClassName == "a")?.Name();
    }

    [Theory]
    [InlineData(true, "Waking")]
    [InlineData(false, "Unavailable")]
    public async Task A_cluster_is_waking_while_its_members_advance(bool isAdvancing, string phase)
    {
        await _world.SettleAsync();
        _world.Change(cluster => cluster.Spec.Hibernated = true);
        await _world.RunAsync(minutes: 1);
        _world.Change(cluster => cluster.Spec.Hibernated = null);
        _world.Kubelet.Frozen.UnionWith(["demo-0", "demo-1"]);
        await UntilPodAsync("demo-0");
        RepairTests.Start(_world, "demo-0", new StartStatus(StartPhase.Opening, Bytes: 1, isAdvancing));

        await SkipAsync(minutes: 10);

        Assert.Equal(phase, _world.Cluster!.Status.Phase);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_voter_without_room_for_the_snapshot_is_replaced_and_keeps_its_volume(bool answers)
    {
        await FillAsync();
        MemberReport report = await ReportOfAsync("demo-1");
        if (answers)
        {
            _world.Members.Impostors["demo-1"] =
                new(report.Answer with { ServesReads = false, MembersSeen = "" }, Members: null, HasAlarms: false);
        }

        CatchUp("demo-1", Failing);
        await _world.StepUntilAsync(() => !_world.Members.IsVoter("demo-1"), stepsMax: 30);
        _world.Kubelet.Frozen.Clear();
        await _world.SettleAsync();

        Assert.Equal((0, "true"), (Restarts, _world.ClaimOf("demo-1")!.GetLabel(Names.Retained)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Exits_with_a_full_disk_replace_a_voter_only_if_a_snapshot_fills_it(bool isReceiving)
    {
        await FillAsync();
        CatchUp("demo-1", _ => new CatchUpMetrics { IsBusy = isReceiving, StoreBytes = FullBytes });
        for (int restarts = 1; restarts <= 3; restarts++)
        {
            await _world.RunAsync(minutes: 1);
            RepairTests.Crash(_world, "kv-node", "Error", """{"exit-reason":"DiskFull"}""", restarts);
        }

        await _world.RunAsync(minutes: 1);

        Assert.Equal(!isReceiving, _world.Members.IsVoter("demo-1"));
    }

    [Fact]
    public async Task A_voter_without_room_gets_the_larger_volume_that_the_spec_asks_for()
    {
        await FillAsync();
        CatchUp("demo-1", sample => Capacity() == 1L << 30 ? Failing(sample) : Receiving(sample));
        _world.Change(cluster => cluster.Spec.Storage.Size = "4Gi");

        await _world.RunAsync(minutes: 5);

        Assert.Equal((4L << 30, 0, true), (Capacity(), Restarts, _world.Members.IsVoter("demo-1")));

        long Capacity() => _world.ClaimOf("demo-1")!.Status.Capacity!["storage"].ToInt64();
    }

    [Fact]
    public async Task A_full_leader_is_defragmented_before_members_that_have_room()
    {
        await _world.SettleAsync();
        _world.Members.StoreBytes[_world.Cluster!.Status.Leader!] = 768L << 20;
        _world.Members.Alarms.Add(new ObservedAlarm(_world.Members.Leader, AlarmKind.NoSpace));

        await _world.StepUntilAsync(() => _world.Members.Alarms is []);

        Assert.Equal(1, _world.CallFaultInjector.CountOf("defragment"));
    }

    public void Dispose() => _world.Dispose();

    private static CatchUpMetrics Receiving(long sample) => new() { SnapshotBytes = sample << 26, IsBusy = true };

    private static CatchUpMetrics Failing(long sample) =>
        Receiving(sample) with { FailedTransfers = sample, StoreBytes = FullBytes };

    private void CatchUp(string member, Func<long, CatchUpMetrics> metricsOf)
    {
        RepairTests.Start(_world, member, new StartStatus(StartPhase.Started, Bytes: 0, IsAdvancing: false));
        _world.Members.CatchingUp[member] = () => metricsOf(++_samples);
    }

    private async Task FillAsync()
    {
        foreach (string member in new[] { "demo-0", "demo-1", "demo-2" })
        {
            _world.Members.FullStores.Add(member);
            _world.Members.StoreBytes[member] = FullBytes;
        }

        await _world.SettleAsync();
        _world.Members.Write();
    }

    private async Task<MemberReport> ReportOfAsync(string member) =>
        (await _world.Members.AskAsync(new(member, new Uri($"http://{member}"), member), CancellationToken.None))!;

    private Task UntilPodAsync(string name)
    {
        _world.Kubelet.Frozen.Add(name);
        return _world.StepUntilAsync(() => _world.Api.All<V1Pod>().Any(pod => pod.Name() == name));
    }

    /// <summary>Lets these minutes pass at once, with one minute of steps before and after them.</summary>
    private async Task SkipAsync(int minutes)
    {
        await _world.RunAsync(minutes: 1);
        _world.Clock.Advance(TimeSpan.FromMinutes(minutes));
        await _world.RunAsync(minutes: 1);
    }
}
