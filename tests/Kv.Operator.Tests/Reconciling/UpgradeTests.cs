using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Tests the snapshot that precedes an upgrade.</summary>
[Quick]
public sealed class UpgradeTests
{
    private const string Next = "good:3.7.2";

    [Fact]
    public async Task A_snapshot_is_verified_before_the_first_member_is_upgraded()
    {
        using Harness harness = await SettledAsync();
        harness.Snapshots.Awaited = "There is no claim.";
        string before = ImagesOf(harness);

        harness.Change(cluster => cluster.Spec.Image = Next);
        await harness.StepUntilAsync(() => Reason(harness, "Degraded") == nameof(BlockReason.UpgradeSnapshotFailed));

        Assert.Equal(before, ImagesOf(harness));
        Assert.Equal("3.7.2", harness.Cluster!.Status.Upgrade!.To);
        Assert.Contains("There is no claim.", harness.Cluster.Status.Message, StringComparison.Ordinal);
        harness.Snapshots.Awaited = "";
        await harness.SettleAsync();
        V1KvSnapshot taken = Assert.Single(harness.Api.All<V1KvSnapshot>());
        Assert.Equal("demo-before-3.7.2", taken.Name());
        Assert.Empty(taken.Metadata.OwnerReferences ?? []);
        Assert.Equal("backups", taken.Spec.Destination.S3!.Bucket);
        Assert.DoesNotContain(before, ImagesOf(harness), StringComparison.Ordinal);
        Assert.Null(harness.Cluster!.Status.UpgradeSnapshot);
        Assert.Null(harness.Cluster.Status.Upgrade);
    }

    [Fact]
    public async Task A_failed_snapshot_blocks_the_upgrade_until_a_retry_succeeds()
    {
        using Harness harness = await SettledAsync();
        harness.Snapshots.DoFail = true;
        string before = ImagesOf(harness);

        harness.Change(cluster => cluster.Spec.Image = Next);
        await harness.StepUntilAsync(() => Reason(harness, "Degraded") == nameof(BlockReason.UpgradeSnapshotFailed));
        Assert.Contains("the disk is on fire", harness.Cluster!.Status.Message, StringComparison.Ordinal);
        await harness.StepUntilAsync(() => harness.Api.All<V1KvSnapshot>().Count == 2);
        Assert.Equal(before, ImagesOf(harness));
        harness.Snapshots.DoFail = false;
        await harness.SettleAsync();

        Assert.Equal(
            [("demo-before-3.7.2", "Failed"), ("demo-before-3.7.2-2", "Done")],
            harness.Api.All<V1KvSnapshot>().Select(each => (each.Name(), each.Status.Phase!)));
    }

    [Fact]
    public async Task Disabling_the_snapshot_unblocks_an_upgrade_after_it_failed()
    {
        using Harness harness = await SettledAsync();
        harness.Snapshots.DoFail = true;
        harness.Change(cluster => cluster.Spec.Image = Next);
        await harness.StepUntilAsync(() => Reason(harness, "Degraded") == nameof(BlockReason.UpgradeSnapshotFailed));

        harness.Change(cluster => cluster.Spec.Upgrade = new UpgradeSpec { SnapshotBefore = false });
        await harness.SettleAsync();

        Assert.Single(harness.Api.All<V1KvSnapshot>());
        Assert.Contains(Next, ImagesOf(harness), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rolling_back_a_failed_upgrade_needs_no_snapshot()
    {
        using Harness harness = await SettledAsync();
        string settled = harness.Cluster!.Status.Image!;
        harness.Kubelet.BadImages.Add(Next);
        harness.Change(cluster => cluster.Spec.Image = Next);
        await harness.StepUntilAsync(() => ImagesOf(harness).Contains(Next, StringComparison.Ordinal));
        harness.Snapshots.DoFail = true;

        harness.Change(cluster => cluster.Spec.Image = settled);
        await harness.SettleAsync();

        Assert.Single(harness.Api.All<V1KvSnapshot>());
        Assert.Null(harness.Cluster!.Status.UpgradeSnapshot);
    }

    /// <summary>A rollback needs no snapshot here either. The only member serves with the old version until its pod
    /// exits, which must not count as success of the new one.</summary>
    [Fact]
    public async Task A_single_member_cluster_rolls_back_a_failed_upgrade()
    {
        using var harness = new Harness(replicas: 1);
        harness.Change(cluster => cluster.Spec.Snapshots = Disasters.Nightly());
        await harness.SettleAsync();
        string settled = harness.Cluster!.Status.Image!;
        harness.Kubelet.BadImages.Add(Next);
        harness.Change(cluster => cluster.Spec.Image = Next);
        for (int turn = 0; turn < 100 && !ImagesOf(harness).Contains(Next, StringComparison.Ordinal); turn++)
        {
            await harness.PassAsync(); // reconcile more than once per tick
            await harness.PassAsync();
            await harness.StepAsync();
        }

        Assert.Equal((Next, settled), (ImagesOf(harness), harness.Cluster!.Status.Image));
        harness.Snapshots.DoFail = true;
        harness.Change(cluster => cluster.Spec.Image = settled);
        await harness.SettleAsync();

        Assert.Single(harness.Api.All<V1KvSnapshot>());
    }

    [Fact]
    public async Task A_pending_snapshot_is_recreated_when_its_destination_is_corrected()
    {
        using Harness harness = await SettledAsync();
        harness.Snapshots.Awaited = "There is no claim.";
        harness.Change(cluster => cluster.Spec.Image = Next);
        await harness.StepUntilAsync(() => Reason(harness, "Degraded") == nameof(BlockReason.UpgradeSnapshotFailed));

        harness.Change(cluster =>
            cluster.Spec.Snapshots!.Destination.S3!.Bucket = "right");
        await harness.StepUntilAsync(() => harness.Api.All<V1KvSnapshot>() is
            [{ Spec.Destination.S3.Bucket: "right" }]);
        harness.Snapshots.Awaited = "";
        await harness.SettleAsync();

        Assert.Equal("demo-before-3.7.2", Assert.Single(harness.Api.All<V1KvSnapshot>()).Name());
    }

    [Fact]
    public async Task A_retargeted_upgrade_reuses_its_snapshot_and_a_repeated_one_does_not()
    {
        using Harness harness = await SettledAsync();
        string settled = harness.Cluster!.Status.Image!;
        harness.Kubelet.BadImages.Add(Next);
        harness.Change(cluster => cluster.Spec.Image = Next);
        await harness.StepUntilAsync(() => ImagesOf(harness).Contains(Next, StringComparison.Ordinal));

        harness.Change(cluster => cluster.Spec.Image = "good:3.7.3");
        await harness.SettleAsync();
        Assert.Single(harness.Api.All<V1KvSnapshot>());

        harness.Kubelet.BadImages.Clear();
        harness.Change(cluster => cluster.Spec.Image = settled);
        await harness.SettleAsync();
        harness.Change(cluster => cluster.Spec.Image = Next);
        await harness.SettleAsync();
        Assert.Contains(harness.Api.All<V1KvSnapshot>(), each => each.Name() == "demo-before-3.7.2-2");
    }

    [Fact]
    public async Task A_foreign_snapshot_with_the_same_name_is_not_reused()
    {
        using Harness harness = await SettledAsync();
        harness.Api.Add(new V1KvSnapshot
        {
            Metadata = new V1ObjectMeta { Name = "demo-before-3.7.2", NamespaceProperty = "default" },
            Spec = new KvSnapshotSpec { Cluster = "demo" },
            Status = new KvSnapshotStatus { Phase = SnapshotReport.Done, Verified = true },
        });

        harness.Change(cluster => cluster.Spec.Image = Next);
        await harness.SettleAsync();

        Assert.Contains(harness.Api.All<V1KvSnapshot>(), each => each.Name() == "demo-before-3.7.2-2");
    }

    [Fact]
    public async Task Without_a_destination_the_snapshot_is_skipped_with_an_event()
    {
        using Harness harness = await SettledAsync(place: null);

        harness.Change(cluster => cluster.Spec.Image = Next);
        await harness.SettleAsync();

        Assert.Empty(harness.Api.All<V1KvSnapshot>());
        Assert.Single(harness.Events, each => each.StartsWith("Normal SkipSnapshot ", StringComparison.Ordinal));
    }

    /// <summary>A lost member is recreated with the old image, and other spec changes are applied.</summary>
    [Fact]
    public async Task Scaling_continues_on_the_old_version_while_the_snapshot_is_pending()
    {
        using Harness harness = await SettledAsync();
        harness.Snapshots.Awaited = "There is no claim.";
        harness.Change(cluster => cluster.Spec.Image = Next);
        await harness.StepUntilAsync(() => Reason(harness, "Degraded") == nameof(BlockReason.UpgradeSnapshotFailed));

        harness.Api.MarkDeleted<V1Pod>("demo-1");
        harness.Change(cluster => cluster.Spec.Replicas = 5);
        await harness.StepUntilAsync(() => harness.Members.VoterCount == 5);

        Assert.DoesNotContain(Next, ImagesOf(harness), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_same_version_from_another_registry_needs_no_snapshot()
    {
        using Harness harness = await SettledAsync();
        harness.Change(cluster => cluster.Spec.Image = Next);
        await harness.SettleAsync();

        harness.Change(cluster => cluster.Spec.Image = "mirror:5000/good:3.7.2");
        await harness.SettleAsync();

        Assert.Single(harness.Api.All<V1KvSnapshot>());
    }

    private static async Task<Harness> SettledAsync(SnapshotScheduleSpec? place)
    {
        var harness = new Harness();
        harness.Change(cluster => cluster.Spec.Snapshots = place);
        await harness.SettleAsync();
        return harness;
    }

    private static Task<Harness> SettledAsync() => SettledAsync(Disasters.Nightly());

    private static string ImagesOf(Harness harness) => string.Join(
        ' ', harness.Api.All<V1Pod>().Select(pod => pod.Spec.Containers![0].Image).Distinct(StringComparer.Ordinal));

    private static string? Reason(Harness harness, string type) => harness.Cluster!.Status.Conditions!
        .FirstOrDefault(each => each.Type == type && each.Status == "True")?.Reason;
}
