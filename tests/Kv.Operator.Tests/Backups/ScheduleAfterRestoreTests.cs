using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

/// <summary>The schedule meets a restore, an import and hibernation.</summary>
[Quick]
public sealed class ScheduleAfterRestoreTests : IAsyncLifetime
{
    private readonly SnapshotHarness _harness = new();

    private string? BackupReason => _harness.ConditionOf("BackupReady")!.Reason;

    [Fact]
    public async Task Each_restore_gets_one_snapshot_which_expires_no_earlier_one()
    {
        Change(cluster => cluster.Spec.Snapshots!.CopyTo = SnapshotHarness.ToClaim());
        await _harness.StepAsync();

        for (int number = 1; number <= 2; number++)
        {
            Recover(number, isRestored: true);
            await _harness.StepAsync();

            Assert.Equal(2 * (number + 1), _harness.Written.Count);
            Assert.Equal(_harness.Written.Order(), _harness.Kept.Keys.Order());
            Assert.Equal("Recent", BackupReason);
        }

        await _harness.HoursAsync(1);
        Assert.Equal(_harness.Written[^2..].Order(), _harness.Kept.Keys.Order());
    }

    [Fact]
    public async Task A_recovery_that_keeps_the_data_gets_no_snapshot()
    {
        Recover(1, isRestored: false);
        await _harness.StepAsync();

        Assert.Single(_harness.Written);
        Assert.Equal("Recent", BackupReason);
    }

    [Fact]
    public async Task Snapshots_of_the_replaced_data_do_not_count_even_after_a_later_recovery()
    {
        _harness.DoJobsFail = true;
        Recover(1, isRestored: true);
        await _harness.StepAsync();
        Assert.Equal("NoneYet", BackupReason);

        Recover(2, isRestored: false);
        await _harness.StepAsync();
        Assert.Equal("NoneYet", BackupReason);
    }

    [Theory]
    [InlineData(CallFault.DiesBefore)]
    [InlineData(CallFault.DiesAfter)]
    public async Task The_extra_run_happens_once_despite_a_crash_in_any_write(CallFault fault)
    {
        for (int number = 1; number <= 8; number++)
        {
            int last = _harness.CallFaultInjector.WriteCount + number - 1;
            int deaths = _harness.Deaths;
            _harness.CallFaultInjector.Strike = call =>
                call.IsWrite && _harness.CallFaultInjector.WriteCount == last && _harness.Deaths == deaths
                    ? fault
                    : CallFault.None;
            Recover(number, isRestored: true);
            await _harness.StepAsync();

            Assert.Equal(number + 1, _harness.Written.Count);
        }

        Assert.NotEqual(0, _harness.Deaths);
    }

    [Theory]
    [InlineData("demo", SnapshotDeletion.Delete)]
    [InlineData("unrelated", SnapshotDeletion.Retain)]
    public async Task A_cluster_inherits_the_snapshots_beside_its_archive(string source, SnapshotDeletion policy)
    {
        _harness.Api.Remove<V1KvSnapshot>(_harness.Only.Name());
        _harness.Form("u-2");
        Change(cluster =>
        {
            cluster.Status.RestoredFrom =
                new() { Archive = new() { Destination = SnapshotHarness.ToS3(), Cluster = source } };
            cluster.Spec.Snapshots!.ImportExisting = true;
        });

        await _harness.StepAsync();

        Assert.Equal(policy, _harness.Only.Spec.DeletionPolicy);
        Assert.Null(_harness.ConditionOf("ForeignBackups"));
    }

    [Fact]
    public async Task The_snapshot_of_a_hibernation_expires_only_after_waking()
    {
        Change(cluster => cluster.Spec.Snapshots!.Retention!.KeepLast = 2);
        await _harness.HoursAsync(1);
        Change(cluster =>
        {
            cluster.Status.Hibernation = new() { Step = "Asleep", Snapshot = _harness.Snapshots[0].Name() };
            cluster.Spec.Snapshots!.Retention!.KeepLast = 1;
        });
        await _harness.StepAsync();
        Assert.Equal(2, _harness.Kept.Count);

        Change(cluster => cluster.Status.Hibernation = null);
        await _harness.StepAsync();
        Assert.Single(_harness.Kept);
    }

    public async ValueTask InitializeAsync()
    {
        _harness.AddSecret();
        _harness.AddClaim();
        _harness.Schedule(keepLast: 1);
        await _harness.HoursAsync(1);
    }

    public ValueTask DisposeAsync()
    {
        _harness.Dispose();
        return ValueTask.CompletedTask;
    }

    private void Change(Action<V1KvCluster> change) => _harness.Api.Change("demo", change);

    private void Recover(int number, bool isRestored) => Change(cluster =>
    {
        cluster.Status.ClusterId = isRestored ? $"d{number}" : cluster.Status.ClusterId;
        cluster.Status.LastRecovery =
            new() { Number = number, Restored = isRestored, EndedAt = _harness.Clock.GetUtcNow().UtcDateTime };
    });
}
