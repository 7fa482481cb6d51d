using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

/// <summary>Access tests, encryption, locks, copies and the import of existing snapshots.</summary>
[Quick]
public sealed class CloudDestinationTests : IDisposable
{
    private const string Folder = "s3://bucket/default/demo/";

    private readonly SnapshotHarness _harness = new();

    public CloudDestinationTests() => _harness.AddSecret();

    [Fact]
    public async Task A_missing_right_is_named_before_the_first_run_and_tested_again()
    {
        _harness.MissingRights = """{"list":"s3:ListBucket","delete":"s3:DeleteObject"}""";
        _harness.Schedule(keepLast: 1);
        await _harness.StepAsync();
        V1Condition denied = _harness.ConditionOf("DestinationReady")!;
        Assert.Equal(("False", "RightMissing"), (denied.Status, denied.Reason));
        Assert.Contains("lack s3:DeleteObject, to delete snapshots", denied.Message, StringComparison.Ordinal);
        Assert.Empty(_harness.Snapshots);

        _harness.MissingRights = """{"list":"s3:ListBucket"}""";
        _harness.Api.Remove<V1Job>(Assert.Single(_harness.Api.All<V1Job>()).Name()); // as its TTL does
        await _harness.HoursAsync(2);

        V1Condition granted = _harness.ConditionOf("DestinationReady")!;
        Assert.Equal("True", granted.Status);
        Assert.Contains("lack s3:ListBucket", granted.Message, StringComparison.Ordinal);
        Assert.Equal(2, ContainersOf("check").Length);
    }

    [Fact]
    public async Task A_test_that_crashes_is_a_failure_with_any_image_and_stops_no_snapshot()
    {
        _harness.DoFolderJobsCrash = true;
        _harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Status.Image = "kv-node:3.7.1");
        _harness.Schedule(keepLast: 5);

        await _harness.HoursAsync(2);

        Assert.Equal("JobFailed", _harness.ConditionOf("DestinationReady")!.Reason);
        Assert.Equal(2, _harness.Kept.Count);
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData("age1other", false)]
    [InlineData("age1second", true)]
    public async Task A_bucket_with_encryption_takes_only_snapshots_for_its_keys(string? recipient, bool isAllowed)
    {
        SnapshotDestination allowed = SnapshotHarness.ToS3(), to = SnapshotHarness.ToS3();
        allowed.Encryption = new() { Recipients = ["age1first", "age1second"] };
        to.Encryption = recipient is null ? null : new() { Recipients = [recipient] };
        to.Compression = SnapshotCompression.Zstd;
        _harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.AllowedSnapshotDestinations = [allowed]);
        _harness.AddSnapshot(to);

        await _harness.StepAsync();

        Assert.Equal(isAllowed ? "Verified" : "DestinationNotAllowed", SnapshotReport.ReasonOf(_harness.Only));
        Assert.Equal(isAllowed ? [Folder + "one.db.zst.age"] : [], _harness.Written);
        Assert.All(
            ContainersOf("take"),
            take => Assert.Equal(["--compress", "--recipient=age1second"], take.Args!.TakeLast(2)));
    }

    [Fact]
    public async Task Retention_keeps_a_locked_snapshot_until_its_lock_ends()
    {
        _harness.LockedUntil = _harness.Clock.GetUtcNow().AddHours(3.5);
        _harness.Schedule(keepLast: 1);

        await _harness.HoursAsync(3);
        Assert.Equal((3, 3), (_harness.Snapshots.Count, _harness.Kept.Count));
        await _harness.HoursAsync(1);

        Assert.Equal(_harness.Only.Status.Location, Assert.Single(_harness.Kept).Key);
        Assert.DoesNotContain(_harness.Events, each => each.StartsWith("Deletion", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_deletion_waits_for_a_lock_that_was_set_later()
    {
        WatchedDeletions.Define(_harness.Api);
        _harness.Api.Add(new V1Namespace { Metadata = new() { Name = "default" } });
        _harness.StartWatching();
        _harness.AddSnapshot(SnapshotHarness.ToS3(), SnapshotDeletion.Delete);
        await _harness.StepAsync();
        _harness.LockedUntil = _harness.Clock.GetUtcNow().AddHours(8);

        _harness.Delete("one");
        await _harness.HoursAsync(7);
        Assert.Single(_harness.Kept);
        await _harness.HoursAsync(2);

        Assert.Empty(_harness.Kept);
        Assert.Equal(3, ContainersOf("delete").Length);
        Assert.Contains(_harness.Events, each => each.StartsWith("DeletionWaiting", StringComparison.Ordinal));
        Assert.DoesNotContain(_harness.Events, each => each.StartsWith("DeletionFailed", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Each_snapshot_is_copied_and_copies_have_their_own_retention()
    {
        _harness.Schedule(keepLast: 2);
        Change(spec =>
        {
            spec.Destination.Encryption = new() { Recipients = ["age1first"] };
            spec.CopyTo = new() { Azure = new() { Account = "far", Container = "copies", Prefix = "p" } };
        });

        await _harness.HoursAsync(3);

        string[] names = [.. _harness.Snapshots.Where(each => each.Spec.CopyOf is null).Select(each => each.Name())];
        Assert.Equal(2, names.Length);
        Assert.Equal(
            names.Select(name => $"azblob://copies/p/default/demo/{name}-copy.db.age")
                .Concat(names.Select(name => $"{Folder}{name}.db.age")).Order(),
            _harness.Kept.Keys.Order());
        Assert.Equal("True", _harness.ConditionOf("CopyReady")!.Status);
        Assert.Equal("True", _harness.ConditionOf("CopyDestinationReady")!.Status);
        V1Job copy = _harness.Ran.Last(job => job.Spec.Template.Spec!.Containers![0].Args![1] == "copy");
        Assert.Equal("true", copy.Spec.Template.Metadata!.Labels!["azure.workload.identity/use"]);
        Assert.Contains(ContainersOf("copy")[0].Env!, each => each.Name == "FROM_AWS_ACCESS_KEY_ID");
    }

    [Fact]
    public async Task A_broken_second_destination_delays_no_snapshot()
    {
        _harness.Schedule(keepLast: 5);
        Change(spec => spec.CopyTo = new() { Gcs = new() { Bucket = "copies", CredentialsSecret = "access" } });

        await _harness.HoursAsync(3);

        Assert.Equal(3, _harness.Kept.Count);
        Assert.Equal("True", _harness.ConditionOf("BackupReady")!.Status);
        Assert.Contains(
            "missing credentials.json", _harness.ConditionOf("CopyReady")!.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("demo", true)]
    [InlineData("unrelated", false)]
    [InlineData(null, false)]
    public async Task Imported_snapshots_expire_only_if_the_cluster_was_restored_from_them(string? source, bool expire)
    {
        _harness.Schedule(keepLast: 5);
        _harness.AddSnapshot(SnapshotHarness.ToS3(), name: "manual");
        await _harness.HoursAsync(4);
        string[] files = [.. _harness.Kept.Keys];
        foreach (V1KvSnapshot lost in _harness.Snapshots)
            _harness.Api.Remove<V1KvSnapshot>(lost.Name());
        _harness.Form("u-2");
        _harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Bootstrap = source is null ? null : new()
        {
            FromSnapshot = new() { Newest = new() { Destination = SnapshotHarness.ToS3(), Cluster = source } },
        });

        Change(spec => spec.ImportExisting = true);
        await _harness.StepAsync(20);
        Assert.Equal("Imported", _harness.ConditionOf("SnapshotsImported")!.Reason);
        Assert.Equal(
            files.Order(),
            _harness.Snapshots.Where(SnapshotReport.IsGood).Select(each => each.Status.Location).Order());
        Change(spec => spec.Retention!.KeepLast = 1);
        await _harness.HoursAsync(1);

        Assert.Equal(expire ? [Folder + "manual.db"] : files, files.Where(_harness.Kept.ContainsKey));
        Assert.Equal(3, ContainersOf("list").Length);
    }

    public void Dispose() => _harness.Dispose();

    private void Change(Action<SnapshotScheduleSpec> change) =>
        _harness.Api.Change<V1KvCluster>("demo", cluster => change(cluster.Spec.Snapshots!));

    private V1Container[] ContainersOf(string command) =>
        [.. _harness.Ran.Select(job => job.Spec.Template.Spec!.Containers![0]).Where(each => each.Args![1] == command)];
}
