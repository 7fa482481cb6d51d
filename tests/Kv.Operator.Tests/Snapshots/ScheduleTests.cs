using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Snapshots;
using Kv.Operator.Tests.Reconciling;

namespace Kv.Operator.Tests.Snapshots;

public sealed class ScheduleTests
{
    [Fact]
    public async Task Snapshots_are_taken_when_they_are_due_and_the_status_says_when()
    {
        using SnapshotHarness world = Hourly();
        await world.StepAsync();
        Assert.Empty(world.Snapshots);
        Assert.Equal(
            new DateTime(2026, 1, 1, 1, 0, 0), Status(world).NextRun!.Value, TimeSpan.Zero);
        Assert.Equal(("False", "NoneYet"), BackupReady(world));

        await HoursAsync(world, 3);

        Assert.Equal(3, world.Snapshots.Count);
        Assert.StartsWith("demo-20260101-0100-", world.Snapshots[0].Name(), StringComparison.Ordinal);
        Assert.Equal(("True", "Recent"), BackupReady(world));
        Assert.NotNull(Status(world).LastSuccess);
        Assert.Null(Status(world).Current);
    }

    [Fact]
    public async Task Immediate_takes_the_first_snapshot_at_once()
    {
        using SnapshotHarness world = Hourly(spec => spec.Immediate = true);

        await world.StepAsync();

        Assert.Single(world.Snapshots);
    }

    [Fact]
    public async Task Many_missed_runs_produce_one_snapshot()
    {
        using SnapshotHarness world = Hourly();
        await world.StepAsync();

        world.Clock.Advance(TimeSpan.FromHours(50));
        await world.StepAsync();

        Assert.Single(world.Snapshots);
        Assert.Contains("-20260103-0200-", world.Only.Name(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_one_scheduled_snapshot_runs_at_a_time()
    {
        using SnapshotHarness world = Hourly(spec =>
        {
            spec.Destination = SnapshotHarness.ToS3();
            spec.Deadline = "1d";
        });
        await HoursAsync(world, 5);

        Assert.Single(world.Snapshots);
        Assert.Equal("Pending", world.Only.Status.Phase);
        Assert.Equal(("False", "TooOld"), BackupReady(world));
    }

    /// <summary>A snapshot's destination is immutable, but the schedule's can change.</summary>
    [Fact]
    public async Task A_pending_snapshot_is_recreated_when_its_destination_is_corrected()
    {
        using SnapshotHarness world = Hourly(spec =>
        {
            spec.Destination.PersistentVolumeClaim = new ClaimDestination { ClaimName = "bakcups" };
            spec.Deadline = "30d";
        });
        await HoursAsync(world, 3);
        string name = world.Only.Name();
        string cause = $"{name} is in phase Pending: The PersistentVolumeClaim bakcups";
        Assert.Contains(cause, MessageOf(world), StringComparison.Ordinal);

        world.Api.Change<V1KvCluster>("demo", cluster =>
            cluster.Spec.Snapshots!.Destination = SnapshotHarness.ToClaim());
        await world.StepAsync();

        Assert.Equal((name, "Done"), (world.Snapshots[0].Name(), world.Snapshots[0].Status.Phase));
        Assert.Equal(("True", "Recent"), BackupReady(world));
    }

    [Fact]
    public async Task A_blocked_snapshot_eventually_fails_and_the_next_one_starts()
    {
        using SnapshotHarness world = Hourly(spec => spec.Destination = SnapshotHarness.ToS3());
        await HoursAsync(world, 3);
        Assert.Equal("The snapshot did not start in time. The Secret access does not exist in this namespace.",
            world.Snapshots[0].Status.Message);
        Assert.Equal("DeadlineExceeded", SnapshotReport.ReasonOf(world.Snapshots[0]));

        world.AddSecret();
        await HoursAsync(world, 1);

        Assert.Equal("Done", world.Snapshots[^1].Status.Phase);
        Assert.Equal(("True", "Recent"), BackupReady(world));
    }

    [Fact]
    public async Task BackupReady_is_false_when_no_good_snapshot_remains()
    {
        using SnapshotHarness world = Hourly();
        await HoursAsync(world, 1);
        Assert.Equal(("True", "Recent"), BackupReady(world));

        world.Delete(world.Only.Name());
        await world.StepAsync();
        Assert.Equal(("False", "NoneLeft"), BackupReady(world));

        await HoursAsync(world, 1);
        Assert.Equal(("True", "Recent"), BackupReady(world));
    }

    /// <summary>An accidental deletion is often noticed late, so a restore may need the oldest snapshot, which expires
    /// next.</summary>
    [Theory]
    [InlineData("by name")]
    [InlineData("by place")]
    [InlineData("recovery")]
    public async Task A_bootstrap_snapshot_is_kept_until_its_new_cluster_has_formed(string how)
    {
        using SnapshotHarness world = Hourly(spec => spec.Retention = new SnapshotRetention { KeepLast = 2 });
        await HoursAsync(world, 2);
        string oldest = world.Snapshots[0].Name();
        world.Api.Add(ReaderOf(world.Snapshots[0], how));

        await HoursAsync(world, 4);
        Assert.Equal(3, world.Snapshots.Count);
        Assert.Equal(oldest, world.Snapshots[0].Name());
        Assert.Contains(world.Kept, each => each.Key.Contains(oldest, StringComparison.Ordinal));

        world.Api.Change<V1KvCluster>("heir", cluster =>
        {
            cluster.Metadata.Annotations = null;
            cluster.Status.ClusterId = "def";
        });
        await HoursAsync(world, 1);
        Assert.Equal(2, world.Snapshots.Count);
        Assert.NotEqual(oldest, world.Snapshots[0].Name());
    }

    [Fact]
    public async Task A_suspended_schedule_resumes_with_one_snapshot()
    {
        using SnapshotHarness world = Hourly(spec => spec.Suspend = true);
        await HoursAsync(world, 4);
        Assert.Empty(world.Snapshots);
        Assert.Equal(("Unknown", "Suspended"), BackupReady(world));

        world.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Snapshots!.Suspend = null);
        await world.StepAsync();

        Assert.Single(world.Snapshots);
    }

    [Fact]
    public async Task Expired_snapshots_are_also_deleted_from_storage()
    {
        using SnapshotHarness world = Hourly(spec => spec.Retention = new SnapshotRetention { KeepLast = 2 });

        await HoursAsync(world, 6);

        Assert.Equal(2, world.Snapshots.Count);
        Assert.Equal(2, world.Kept.Count);
        Assert.Equal(6, world.Written.Count);
    }

    [Fact]
    public async Task Failing_snapshots_are_reported_and_the_last_good_one_is_kept()
    {
        using SnapshotHarness world =
            Hourly(spec => spec.Retention = new SnapshotRetention { KeepFor = "1h" });
        await HoursAsync(world, 2);
        world.DoJobsFail = true;

        await HoursAsync(world, 10);

        Assert.Single(world.Kept);
        Assert.Single(world.Snapshots, SnapshotReport.IsGood);
        Assert.Equal(3, world.Snapshots.Count(each =>
            each.Status.Phase == "Failed" && each.DeletionTimestamp() is null)); // the delete Jobs fail too
        Assert.Equal(("False", "TooOld"), BackupReady(world));
    }

    [Fact]
    public async Task An_invalid_schedule_is_reported_and_deletes_nothing()
    {
        using SnapshotHarness world = Hourly(spec => spec.Retention = new SnapshotRetention { KeepLast = 1 });
        await HoursAsync(world, 1);

        world.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Snapshots!.Schedule = "0 0 31 2 *");
        await HoursAsync(world, 3);

        Assert.Single(world.Snapshots);
        Assert.Equal(("False", "InvalidSchedule"), BackupReady(world));
    }

    [Fact]
    public async Task Removing_the_schedule_clears_its_status_and_keeps_the_snapshots()
    {
        using SnapshotHarness world = Hourly();
        await HoursAsync(world, 2);

        world.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Snapshots = null);
        await HoursAsync(world, 2);

        Assert.Equal(2, world.Snapshots.Count);
        Assert.Null(world.Api.All<V1KvCluster>()[0].Status.Snapshots);
        Assert.DoesNotContain(world.Api.All<V1KvCluster>()[0].Status.Conditions!, each => each.Type == "BackupReady");
    }

    [Theory]
    [InlineData(CallFault.DiesBefore)]
    [InlineData(CallFault.DiesAfter)]
    [InlineData(CallFault.LostAfter)]
    [InlineData(CallFault.Conflict)]
    public async Task Each_run_happens_once_despite_a_fault_in_any_write(CallFault blow)
    {
        for (int number = 1; number < 40; number++)
        {
            using SnapshotHarness world = Hourly(spec => spec.Retention = new SnapshotRetention { KeepLast = 2 });
            world.CallFaultInjector.Strike = CallFaultStrategies.AtWrite(number, blow);

            await HoursAsync(world, 4);

            Assert.Equal(4, world.Written.Distinct().Count());
            Assert.Equal(2, world.Snapshots.Count);
            Assert.Equal(2, world.Kept.Count);
        }
    }

    private static SnapshotHarness Hourly(Action<SnapshotScheduleSpec>? change = null)
    {
        var spec = new SnapshotScheduleSpec { Schedule = "0 * * * *", Destination = SnapshotHarness.ToClaim() };
        change?.Invoke(spec);
        var world = new SnapshotHarness(spec);
        world.AddClaim();
        return world;
    }

    private static V1KvCluster ReaderOf(V1KvSnapshot snapshot, string how)
    {
        var cluster = new V1KvCluster
        {
            Metadata = new V1ObjectMeta { Name = "heir", NamespaceProperty = "default", Uid = "u-2" },
            Status = new KvClusterStatus { ClusterId = how == "recovery" ? "def" : null },
        };
        if (how == "recovery")
            cluster.SetAnnotation(Names.Recover, $"snapshot={snapshot.Name()},confirm=u-2");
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

    private static async Task HoursAsync(SnapshotHarness world, int count)
    {
        await world.StepAsync(2);
        for (int hour = 0; hour < count; hour++)
        {
            world.Clock.Advance(TimeSpan.FromHours(1));
            await world.StepAsync(20);
        }
    }

    private static KvScheduleStatus Status(SnapshotHarness world) =>
        world.Api.All<V1KvCluster>()[0].Status.Snapshots!;

    private static (string Status, string Reason) BackupReady(SnapshotHarness world) =>
        (ConditionOf(world).Status, ConditionOf(world).Reason);

    private static string MessageOf(SnapshotHarness world) => ConditionOf(world).Message ?? "";

    private static V1Condition ConditionOf(SnapshotHarness world) =>
        world.Api.All<V1KvCluster>()[0].Status.Conditions!.Single(each => each.Type == "BackupReady");
}
