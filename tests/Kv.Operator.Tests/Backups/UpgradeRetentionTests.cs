using System.Globalization;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Hosting.Controllers;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

/// <summary>The schedule's retention policy also applies to pre-upgrade snapshots, which are counted separately.
/// </summary>
[Quick]
public sealed class UpgradeRetentionTests
{
    [Fact]
    public async Task Older_upgrade_snapshots_expire_and_are_deleted_from_storage()
    {
        using SnapshotHarness harness = Monthly(new SnapshotRetention { KeepLast = 2 });

        for (int upgrade = 1; upgrade <= 5; upgrade++)
            await TakeAsync(harness, upgrade);

        Assert.Equal(["before-4", "before-5"], NamesOf(harness));
        Assert.Equal(5, harness.Written.Count);
        Assert.Equal(2, harness.Kept.Count);
        Assert.Equal(3, harness.Events.Count(each => each.StartsWith("SnapshotExpired ", StringComparison.Ordinal)));
    }

    /// <summary>Pre-upgrade snapshots must not displace nightly ones, or the reverse.</summary>
    [Fact]
    public async Task Scheduled_and_upgrade_snapshots_are_counted_separately()
    {
        using SnapshotHarness harness = Monthly(new SnapshotRetention { KeepLast = 1 }, "0 * * * *");
        await TakeAsync(harness, 1);
        await TakeAsync(harness, 2);

        await HoursAsync(harness, 5);

        Assert.Equal(["before-2"], NamesOf(harness));
        Assert.Single(harness.Snapshots, each => each.GetLabel(SnapshotNames.ScheduleLabel) is not null);
        Assert.Equal(2, harness.Kept.Count);
    }

    [Fact]
    public async Task The_newest_good_snapshot_is_kept_despite_age_and_later_failures()
    {
        using SnapshotHarness harness = Monthly(new SnapshotRetention { KeepFor = "2h" });
        await TakeAsync(harness, 1);
        await TakeAsync(harness, 2);
        harness.DoJobsFail = true;
        for (int upgrade = 3; upgrade <= 8; upgrade++)
            await TakeAsync(harness, upgrade);
        harness.DoJobsFail = false;

        await HoursAsync(harness, 30);

        Assert.Equal(["before-2", "before-6", "before-7", "before-8"], NamesOf(harness));
        Assert.Equal("before-2", Assert.Single(harness.Snapshots, SnapshotReport.IsGood).Name());
        Assert.Single(harness.Kept);
    }

    [Fact]
    public async Task Without_a_schedule_upgrade_snapshots_are_kept()
    {
        using SnapshotHarness harness = Monthly(new SnapshotRetention { KeepLast = 1 });
        await TakeAsync(harness, 1);
        harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Snapshots = null);

        await TakeAsync(harness, 2);
        await HoursAsync(harness, 30);

        Assert.Equal(["before-1", "before-2"], NamesOf(harness));
    }

    [Fact]
    public async Task Manual_snapshots_and_those_of_an_earlier_cluster_are_kept()
    {
        using SnapshotHarness harness = Monthly(retention: null);
        harness.AddSnapshot(SnapshotHarness.ToClaim());
        await TakeAsync(harness, 1);
        await TakeAsync(harness, 2);
        harness.Form("u-2");
        harness.Api.Change<V1KvCluster>("demo", each => each.Spec.Snapshots!.Retention = new() { KeepLast = 1 });

        await TakeAsync(harness, 3);
        await TakeAsync(harness, 4);

        Assert.Equal(["before-1", "before-2", "before-4", "one"], NamesOf(harness));
    }

    /// <summary>A recovery may need an old snapshot because the newer ones are unusable.</summary>
    [Fact]
    public async Task A_snapshot_is_kept_while_a_recovery_uses_it()
    {
        using SnapshotHarness harness = Monthly(retention: null);
        await TakeAsync(harness, 1);
        await TakeAsync(harness, 2);
        harness.Api.Change<V1KvCluster>("demo", cluster =>
        {
            cluster.Spec.Snapshots!.Retention = new SnapshotRetention { KeepLast = 1 };
            cluster.Status.Recovery = new KvRecoveryStatus { Snapshot = "before-1" };
        });
        await HoursAsync(harness, 2);
        Assert.Equal(["before-1", "before-2"], NamesOf(harness));

        harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Status.Recovery = null);
        await HoursAsync(harness, 2);

        Assert.Equal(["before-2"], NamesOf(harness));
    }

    [Theory]
    [InlineData(SnapshotNames.ScheduleLabel)]
    [InlineData(SnapshotNames.UpgradeLabel)]
    public void A_snapshot_change_enqueues_its_cluster(string label)
    {
        var snapshot = new V1KvSnapshot { Metadata = new() { Name = "any", NamespaceProperty = "default" } };
        Assert.Empty(SnapshotScheduleController.ClusterOf(snapshot));

        snapshot.SetLabel(label, "demo");

        Assert.Equal([new ObjectKey("default", "demo")], SnapshotScheduleController.ClusterOf(snapshot));
    }

    private static SnapshotHarness Monthly(SnapshotRetention? retention, string schedule = "0 3 15 * *")
    {
        var harness = new SnapshotHarness(new SnapshotScheduleSpec
        {
            Schedule = schedule,
            Destination = SnapshotHarness.ToClaim(),
            Retention = retention,
        });
        harness.AddClaim();
        return harness;
    }

    /// <summary>Requests a pre-upgrade snapshot and runs it to completion.</summary>
    private static async Task TakeAsync(SnapshotHarness harness, int upgrade)
    {
        string name = string.Create(CultureInfo.InvariantCulture, $"before-{upgrade}");
        var cluster = new V1KvCluster
        {
            Metadata = new() { Name = "demo", NamespaceProperty = "default", Uid = harness.Cluster.Uid() },
            Spec = new KvClusterSpec { Upgrade = new UpgradeSpec { Destination = SnapshotHarness.ToClaim() } },
        };
        var take = new ClusterAction.TakeSnapshot(name, Attempt: 1, harness.Clock.GetUtcNow(), "kv-node:3.7.1", "Why.");
        harness.Api.Change<V1KvCluster>("demo", stored => stored.Status.UpgradeSnapshot = new() { Name = name });
        harness.Api.Add(UpgradeSnapshots.Build(new ClusterLayout(cluster, new OperatorDefaults()), take));
        await harness.StepAsync(20);
    }

    private static async Task HoursAsync(SnapshotHarness harness, int count)
    {
        for (int hour = 0; hour < count; hour++)
        {
            harness.Clock.Advance(TimeSpan.FromHours(1));
            await harness.StepAsync(20);
        }
    }

    private static IEnumerable<string> NamesOf(SnapshotHarness harness) => harness.Snapshots
        .Where(each => each.GetLabel(SnapshotNames.ScheduleLabel) is null && each.DeletionTimestamp() is null)
        .Select(each => each.Name()).Order(StringComparer.Ordinal);
}
