using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

[Quick]
public sealed class ScheduleTests
{
    [Fact]
    public async Task Snapshots_are_taken_when_they_are_due_and_the_status_says_when()
    {
        using SnapshotHarness harness = Hourly();
        await harness.StepAsync();
        Assert.Empty(harness.Snapshots);
        Assert.Equal(
            new DateTime(2026, 1, 1, 1, 0, 0), Status(harness).NextRun!.Value, TimeSpan.Zero);
        Assert.Equal(("False", "NoneYet"), BackupReady(harness));

        await HoursAsync(harness, 3);

        Assert.Equal(3, harness.Snapshots.Count);
        Assert.StartsWith("demo-20260101-0100-", harness.Snapshots[0].Name(), StringComparison.Ordinal);
        Assert.Equal(("True", "Recent"), BackupReady(harness));
        Assert.NotNull(Status(harness).LastSuccess);
        Assert.Null(Status(harness).Current);
    }

    [Fact]
    public async Task Immediate_takes_the_first_snapshot_at_once()
    {
        using SnapshotHarness harness = Hourly(spec => spec.Immediate = true);

        await harness.StepAsync();

        Assert.Single(harness.Snapshots);
    }

    [Fact]
    public async Task Many_missed_runs_produce_one_snapshot()
    {
        using SnapshotHarness harness = Hourly();
        await harness.StepAsync();

        harness.Clock.Advance(TimeSpan.FromHours(50));
        await harness.StepAsync();

        Assert.Single(harness.Snapshots);
        Assert.Contains("-20260103-0200-", harness.Only.Name(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_one_scheduled_snapshot_runs_at_a_time()
    {
        using SnapshotHarness harness = Hourly(spec =>
        {
            spec.Destination = SnapshotHarness.ToS3();
            spec.Deadline = "1d";
        });
        await HoursAsync(harness, 5);

        Assert.Single(harness.Snapshots);
        Assert.Equal("Pending", harness.Only.Status.Phase);
        Assert.Equal(("False", "TooOld"), BackupReady(harness));
    }

    /// <summary>A snapshot's destination is immutable, but the schedule's can change.</summary>
    [Fact]
    public async Task A_pending_snapshot_is_recreated_when_its_destination_is_corrected()
    {
        using SnapshotHarness harness = Hourly(spec =>
        {
            spec.Destination.PersistentVolumeClaim = new ClaimDestination { ClaimName = "bakcups" };
            spec.Deadline = "30d";
        });
        await HoursAsync(harness, 3);
        string name = harness.Only.Name();
        string cause = $"{name} is in phase Pending: The PersistentVolumeClaim bakcups";
        Assert.Contains(cause, MessageOf(harness), StringComparison.Ordinal);

        harness.Api.Change<V1KvCluster>("demo", cluster =>
            cluster.Spec.Snapshots!.Destination = SnapshotHarness.ToClaim());
        await harness.StepAsync();

        Assert.Equal((name, "Done"), (harness.Snapshots[0].Name(), harness.Snapshots[0].Status.Phase));
        Assert.Equal(("True", "Recent"), BackupReady(harness));
    }

    [Fact]
    public async Task A_blocked_snapshot_eventually_fails_and_the_next_one_starts()
    {
        using SnapshotHarness harness = Hourly(spec => spec.Destination = SnapshotHarness.ToS3());
        await HoursAsync(harness, 3);
        Assert.Equal("The snapshot did not start in time. The Secret access does not exist in this namespace.",
            harness.Snapshots[0].Status.Message);
        Assert.Equal("DeadlineExceeded", SnapshotReport.ReasonOf(harness.Snapshots[0]));

        harness.AddSecret();
        await HoursAsync(harness, 1);

        Assert.Equal("Done", harness.Snapshots[^1].Status.Phase);
        Assert.Equal(("True", "Recent"), BackupReady(harness));
    }

    [Fact]
    public async Task BackupReady_is_false_when_no_good_snapshot_remains()
    {
        using SnapshotHarness harness = Hourly();
        await HoursAsync(harness, 1);
        Assert.Equal(("True", "Recent"), BackupReady(harness));

        harness.DeleteWithFile(harness.Only.Name());
        await harness.StepAsync();
        Assert.Equal(("False", "NoneLeft"), BackupReady(harness));

        await HoursAsync(harness, 1);
        Assert.Equal(("True", "Recent"), BackupReady(harness));
    }

    /// <summary>An accidental deletion is often noticed late, so a restore may need the oldest snapshot, which expires
    /// next.</summary>
    [Theory]
    [InlineData("by name")]
    [InlineData("by place")]
    [InlineData("recovery")]
    public async Task A_bootstrap_snapshot_is_kept_until_its_new_cluster_has_formed(string how)
    {
        using SnapshotHarness harness = Hourly(spec => spec.Retention = new SnapshotRetention { KeepLast = 2 });
        await HoursAsync(harness, 2);
        string oldest = harness.Snapshots[0].Name();
        harness.Api.Add(ReaderOf(harness.Snapshots[0], how));

        await HoursAsync(harness, 4);
        Assert.Equal(3, harness.Snapshots.Count);
        Assert.Equal(oldest, harness.Snapshots[0].Name());
        Assert.Contains(harness.Kept, each => each.Key.Contains(oldest, StringComparison.Ordinal));

        harness.Api.Change<V1KvCluster>("heir", cluster =>
        {
            cluster.Status.Recovery = null;
            cluster.Status.ClusterId = "def";
        });
        await HoursAsync(harness, 1);
        Assert.Equal(2, harness.Snapshots.Count);
        Assert.NotEqual(oldest, harness.Snapshots[0].Name());
    }

    [Fact]
    public async Task A_suspended_schedule_resumes_with_one_snapshot()
    {
        using SnapshotHarness harness = Hourly(spec => spec.Suspend = true);
        await HoursAsync(harness, 4);
        Assert.Empty(harness.Snapshots);
        Assert.Equal(("Unknown", "Suspended"), BackupReady(harness));

        harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Snapshots!.Suspend = null);
        await harness.StepAsync();

        Assert.Single(harness.Snapshots);
    }

    [Fact]
    public async Task Expired_snapshots_are_also_deleted_from_storage()
    {
        using SnapshotHarness harness = Hourly(spec => spec.Retention = new SnapshotRetention { KeepLast = 2 });

        await HoursAsync(harness, 6);

        Assert.Equal(2, harness.Snapshots.Count);
        Assert.Equal(2, harness.Kept.Count);
        Assert.Equal(6, harness.Written.Count);
    }

    [Fact]
    public async Task A_paused_cluster_takes_snapshots_and_deletes_none()
    {
        using SnapshotHarness harness = Hourly(spec => spec.Retention = new SnapshotRetention { KeepLast = 2 });
        harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Paused = true);
        await HoursAsync(harness, 4);
        Assert.Equal(4, harness.Kept.Count);

        harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Paused = false);
        await HoursAsync(harness, 1);
        Assert.Equal(2, harness.Kept.Count);
    }

    [Fact]
    public async Task Failing_snapshots_are_reported_and_the_last_good_one_is_kept()
    {
        using SnapshotHarness harness =
            Hourly(spec => spec.Retention = new SnapshotRetention { KeepFor = "1h" });
        await HoursAsync(harness, 2);
        harness.DoJobsFail = true;

        await HoursAsync(harness, 10);

        Assert.Single(harness.Kept);
        Assert.Single(harness.Snapshots, SnapshotReport.IsGood);
        Assert.Equal(3, harness.Snapshots.Count(each =>
            each.Status.Phase == "Failed" && each.DeletionTimestamp() is null)); // the delete Jobs fail too
        Assert.Equal(("False", "TooOld"), BackupReady(harness));
    }

    [Theory]
    [InlineData("0 0 31 2 *", null)]
    [InlineData("0 0 1 6 *", "Europe/Berlni")]
    public async Task An_invalid_schedule_is_reported_and_the_last_valid_one_goes_on(string schedule, string? zone)
    {
        using SnapshotHarness harness = Hourly(spec => spec.Retention = new SnapshotRetention { KeepLast = 1 });
        await HoursAsync(harness, 1);

        harness.Api.Change<V1KvCluster>("demo", cluster =>
            (cluster.Spec.Snapshots!.Schedule, cluster.Spec.Snapshots.TimeZone) = (schedule, zone));
        await HoursAsync(harness, 3);

        Assert.Equal(4, harness.Written.Count);
        Assert.Single(harness.Snapshots);
        Assert.Equal(("False", "InvalidSchedule"), BackupReady(harness));
    }

    [Fact]
    public async Task Removing_the_schedule_clears_its_status_and_keeps_the_snapshots()
    {
        using SnapshotHarness harness = Hourly();
        await HoursAsync(harness, 2);

        harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Snapshots = null);
        await HoursAsync(harness, 2);

        Assert.Equal(2, harness.Snapshots.Count);
        Assert.Null(harness.Api.All<V1KvCluster>()[0].Status.Snapshots);
        Assert.DoesNotContain(harness.Api.All<V1KvCluster>()[0].Status.Conditions!, each => each.Type == "BackupReady");
    }

    [Theory]
    [InlineData(CallFault.DiesBefore)]
    [InlineData(CallFault.DiesAfter)]
    [InlineData(CallFault.LostAfter)]
    [InlineData(CallFault.Conflict)]
    public async Task Each_run_happens_once_despite_a_fault_in_any_write(CallFault fault)
    {
        for (int number = 1; number < 40; number++)
        {
            using SnapshotHarness harness = Hourly(spec => spec.Retention = new SnapshotRetention { KeepLast = 2 });
            harness.CallFaultInjector.Strike = CallFaultStrategies.AtWrite(number, fault);

            await HoursAsync(harness, 4);

            Assert.Equal(4, harness.Written.Distinct().Count());
            Assert.Equal(2, harness.Snapshots.Count);
            Assert.Equal(2, harness.Kept.Count);
        }
    }

    private static SnapshotHarness Hourly(Action<SnapshotScheduleSpec>? change = null)
    {
        var spec = new SnapshotScheduleSpec { Schedule = "0 * * * *", Destination = SnapshotHarness.ToClaim() };
        change?.Invoke(spec);
        var harness = new SnapshotHarness(spec);
        harness.AddClaim();
        return harness;
    }

    private static V1KvCluster ReaderOf(V1KvSnapshot snapshot, string how)
    {
        var cluster = new V1KvCluster
        {
            Metadata = new V1ObjectMeta { Name = "heir", NamespaceProperty = "default", Uid = "u-2" },
            Status = new KvClusterStatus { ClusterId = how == "recovery" ? "def" : null },
        };
        if (how == "recovery")
            cluster.Status.Recovery = new KvRecoveryStatus { Snapshot = snapshot.Name() };
        else
            cluster.Spec.Bootstrap = new BootstrapSpec { FromSnapshot = SourceOf(snapshot, how == "by name") };
        return cluster;
    }

    private static SnapshotSource SourceOf(V1KvSnapshot snapshot, bool isNamed) => isNamed
        ? new SnapshotSource { Name = snapshot.Name() }
        : new SnapshotSource
        {
            Location = new SnapshotLocation
            {
                PersistentVolumeClaim = new ClaimLocation { ClaimName = "backups", Path = snapshot.Status.Location! },
            },
        };

    private static async Task HoursAsync(SnapshotHarness harness, int count)
    {
        await harness.StepAsync(2);
        for (int hour = 0; hour < count; hour++)
        {
            harness.Clock.Advance(TimeSpan.FromHours(1));
            await harness.StepAsync(20);
        }
    }

    private static KvScheduleStatus Status(SnapshotHarness harness) =>
        harness.Api.All<V1KvCluster>()[0].Status.Snapshots!;

    private static (string Status, string Reason) BackupReady(SnapshotHarness harness) =>
        (ConditionOf(harness).Status, ConditionOf(harness).Reason);

    private static string MessageOf(SnapshotHarness harness) => ConditionOf(harness).Message ?? "";

    private static V1Condition ConditionOf(SnapshotHarness harness) =>
        harness.Api.All<V1KvCluster>()[0].Status.Conditions!.Single(each => each.Type == "BackupReady");
}
