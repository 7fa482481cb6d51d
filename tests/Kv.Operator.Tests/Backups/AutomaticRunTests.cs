using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

[Quick]
public sealed class AutomaticRunTests : IDisposable
{
    private readonly SnapshotHarness _harness = new();

    public AutomaticRunTests()
    {
        _harness.AddSecret();
        _harness.Schedule(keepLast: 2);
    }

    [Theory]
    [InlineData(SnapshotNames.ScheduleLabel)]
    [InlineData(SnapshotNames.UpgradeLabel)]
    [InlineData(SnapshotNames.CopyLabel)]
    public async Task Snapshots_that_only_have_the_label_of_a_run_push_no_backup_out(string label)
    {
        await _harness.HoursAsync(2);

        for (int number = 0; number < 3; number++)
        {
            AddWithLabel($"copied-{number}", label);
            await _harness.StepAsync(20);
        }

        Assert.Equal(5, _harness.Snapshots.Count(SnapshotReport.IsGood));
        Assert.Equal(3, _harness.Events.Count(each => each.Contains($"the label {label}", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Snapshots_that_pass_for_restored_runs_push_no_backup_out(bool areConfirmed)
    {
        _harness.Confirms = areConfirmed;
        await _harness.HoursAsync(1);
        _harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Snapshots!.Suspend = true);
        string real = _harness.Only.Name();

        for (int number = 0; number < 3; number++)
            await ForgeRestoredRunAsync($"forged-{number}");

        Assert.Equal(3, _harness.Snapshots.Count(each => each.Status.Reverified == true));
        Assert.Contains(_harness.Snapshots, each => each.Name() == real);
    }

    [Fact]
    public async Task The_copy_of_a_snapshot_that_passes_for_a_restored_run_is_manual()
    {
        await ForgeRestoredRunAsync("forged");

        AddWithLabel("second", SnapshotNames.CopyLabel);
        _harness.Api.Change<V1KvSnapshot>("second", snapshot => snapshot.Spec.CopyOf = "forged");
        await _harness.StepAsync();

        Assert.Null(_harness.Snapshots.Single(each => each.Name() == "second").GetLabel(SnapshotNames.CopyLabel));
    }

    [Fact]
    public async Task A_run_whose_schedule_is_removed_before_it_starts_leaves_nothing()
    {
        await _harness.StepAsync();
        _harness.Clock.Advance(TimeSpan.FromHours(1));
        _harness.CallFaultInjector.Forbid = call => call.What == "get V1KvSnapshot";
        await _harness.StepAsync(1);
        Assert.Null(_harness.Only.Status?.Phase);

        _harness.CallFaultInjector.Forbid = _ => false;
        _harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Snapshots = null);
        await _harness.StepAsync();

        Assert.Empty(_harness.Snapshots);
        Assert.Empty(_harness.Written);
    }

    [Theory]
    [InlineData("demo-before-3.7.1", SnapshotNames.UpgradeLabel)]
    [InlineData("demo-before-10.5.0-2", SnapshotNames.UpgradeLabel)]
    [InlineData("demo-asleep-20260101-000000", SnapshotNames.ScheduleLabel)]
    [InlineData("demo-20260101-0100-0a1b-c2-copy2", SnapshotNames.CopyLabel)]
    public async Task A_snapshot_whose_request_was_withdrawn_is_deleted(string name, string label)
    {
        AddWithLabel(name, label);

        await _harness.StepAsync();

        Assert.Empty(_harness.Snapshots);
        Assert.Single(_harness.Events, each => each.Contains("no longer asks for it", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("demo")]
    [InlineData("other")]
    public async Task A_manual_snapshot_with_the_name_of_a_run_does_not_stop_the_schedule(string cluster)
    {
        await _harness.HoursAsync(1);
        string next = _harness.Only.Name().Replace("-0100-", "-0200-", StringComparison.Ordinal);
        _harness.AddSnapshot(SnapshotHarness.ToS3(), name: next);
        _harness.Api.Change<V1KvSnapshot>(next, snapshot => snapshot.Spec.Cluster = cluster);

        await _harness.HoursAsync(2);

        Assert.Contains(_harness.Snapshots, each => each.Name().Contains("-0300-", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(null, SnapshotReport.Pending)]
    [InlineData(SealStep.Refused, SnapshotReport.Pending)]
    [InlineData(SealStep.Lifted, SnapshotReport.Pending)]
    [InlineData(SealStep.Sealed, SnapshotReport.Done)]
    public async Task A_run_waits_for_the_seal_of_a_promotion_but_not_of_a_source(SealStep? ofSource, string phase)
    {
        _harness.Api.Change<V1KvCluster>("demo", cluster =>
        {
            cluster.Status.Seal = new KvSealStatus { Step = ofSource };
            cluster.Status.Problems = [new KvProblem { Reason = "Sealed" }];
        });

        await _harness.HoursAsync(1);

        Assert.Equal(phase, _harness.Only.Status.Phase);
    }

    public void Dispose() => _harness.Dispose();

    private void AddWithLabel(string name, string label)
    {
        _harness.AddSnapshot(SnapshotHarness.ToS3(), name: name);
        _harness.Api.Change<V1KvSnapshot>(name, snapshot =>
        {
            snapshot.SetLabel(label, "demo");
            snapshot.SetAnnotation(Names.ClusterUid, _harness.Cluster.Uid());
        });
    }

    /// <summary>Takes a manual snapshot, and gives its file to an object with the label of a run.</summary>
    private async Task ForgeRestoredRunAsync(string name)
    {
        _harness.AddSnapshot(SnapshotHarness.ToS3(), name: name);
        await _harness.StepAsync();
        _harness.Delete(name);
        AddWithLabel(name, SnapshotNames.ScheduleLabel);
        _harness.Api.Change<V1KvSnapshot>(name, snapshot =>
        {
            snapshot.SetAnnotation(SnapshotNames.UseExistingFile, "true");
            snapshot.SetAnnotation(SnapshotNames.ScheduledAt, $"{_harness.Clock.GetUtcNow():O}");
        });
        await _harness.StepAsync();
    }
}
