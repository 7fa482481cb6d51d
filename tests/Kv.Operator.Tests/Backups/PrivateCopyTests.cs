using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

/// <summary>A cluster that encrypts its backups gives no copy that others can read.</summary>
[Quick]
public sealed class PrivateCopyTests : IDisposable
{
    private readonly SnapshotHarness _harness = new();

    public PrivateCopyTests()
    {
        _harness.AddSecret();
        _harness.AddClaim();
    }

    [Theory]
    [InlineData("snapshots", null, false)]
    [InlineData("snapshots", "age1stranger", false)]
    [InlineData("snapshots", "age1own", true)]
    [InlineData("archive", null, false)]
    [InlineData("archive", "age1own", true)]
    [InlineData("upgrade", null, false)]
    public async Task A_claim_that_the_spec_does_not_name_needs_the_clusters_keys(
        string field, string? key, bool isAllowed)
    {
        SnapshotDestination bucket = For("age1own", SnapshotHarness.ToS3());
        Change(spec =>
        {
            spec.Snapshots = field == "snapshots" ? ScheduleTo(bucket) : null;
            spec.Archive = field == "archive" ? new() { Destination = bucket } : null;
            spec.Upgrade = field == "upgrade" ? new() { Destination = bucket } : null;
        });

        Assert.Equal(isAllowed, await IsTakenAsync(For(key, SnapshotHarness.ToClaim())));
    }

    [Theory]
    [InlineData("plain/today", true)]
    [InlineData("other", false)]
    public async Task A_listed_folder_without_encryption_opens_only_itself(string path, bool isAllowed)
    {
        static SnapshotDestination In(string path) =>
            new() { PersistentVolumeClaim = new() { ClaimName = "backups", Path = path } };
        Change(spec => spec.Snapshots = ScheduleTo(For("age1own", In("secret"))));
        Change(spec => spec.AllowedSnapshotDestinations = [In("plain")]);

        Assert.Equal(isAllowed, await IsTakenAsync(In(path)));
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData("age1former", false)]
    [InlineData("age1own", true)]
    public async Task An_older_file_stays_but_is_copied_only_if_it_has_the_present_keys(string? key, bool isAllowed)
    {
        Assert.True(await IsTakenAsync(For(key, SnapshotHarness.ToClaim())));
        Change(spec => spec.Snapshots = ScheduleTo(For("age1own", SnapshotHarness.ToS3())));

        _harness.AddSnapshot(SnapshotHarness.ToClaim(), name: "copy");
        _harness.Api.Change<V1KvSnapshot>("copy", copy => copy.Spec.CopyOf = "one");
        await _harness.StepAsync();

        Assert.True(IsGood("one"));
        Assert.Equal(isAllowed, _harness.Ran.Any(job => job.Spec.Template.Spec.Containers[0].Args[1] == "copy"));
    }

    [Fact]
    public async Task A_snapshot_before_an_upgrade_gets_the_keys_of_the_schedule()
    {
        Change(spec => spec.Snapshots = ScheduleTo(For("age1own", SnapshotHarness.ToS3())));
        Change(spec => spec.Upgrade = new() { Destination = SnapshotHarness.ToClaim() });
        var layout = new ClusterLayout(_harness.Cluster, new OperatorDefaults());
        var take = new ClusterAction.TakeSnapshot("before", Attempt: 1, _harness.Clock.GetUtcNow(), "old", "");

        _harness.Api.Add(UpgradeSnapshots.Build(layout, take));

        Assert.False(await IsTakenAsync(SnapshotHarness.ToClaim()));
        Assert.True(IsGood("before"));
        Assert.EndsWith(".age", Named("before").Status.Location, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("https://admin:hunter2@minio", true)]
    [InlineData("https://minio", false)]
    public async Task A_login_in_an_endpoint_works_only_for_a_cluster_that_has_it_and_reaches_no_Job(
        string ofCluster, bool isAllowed)
    {
        static SnapshotDestination At(string endpoint)
        {
            SnapshotDestination bucket = SnapshotHarness.ToS3();
            bucket.S3!.Endpoint = endpoint;
            return bucket;
        }

        Change(spec => spec.Snapshots = ScheduleTo(At(ofCluster)));

        Assert.Equal(isAllowed, await IsTakenAsync(At("https://admin:hunter2@minio")));
        string shown = KubernetesJson.Serialize(_harness.Ran) + KubernetesJson.Serialize(Named("one").Status);
        Assert.DoesNotContain("hunter2", shown, StringComparison.Ordinal);
    }

    public void Dispose() => _harness.Dispose();

    private static SnapshotDestination For(string? key, SnapshotDestination destination)
    {
        destination.Encryption = key is null ? null : new() { Recipients = [key] };
        return destination;
    }

    private static SnapshotScheduleSpec ScheduleTo(SnapshotDestination destination) =>
        new() { Schedule = "0 0 1 6 *", Suspend = true, Destination = destination };

    private void Change(Action<KvClusterSpec> change) =>
        _harness.Api.Change<V1KvCluster>("demo", cluster => change(cluster.Spec));

    private V1KvSnapshot Named(string name) => _harness.Snapshots.Single(each => each.Metadata.Name == name);

    private bool IsGood(string name) => SnapshotReport.IsGood(Named(name));

    private async Task<bool> IsTakenAsync(SnapshotDestination destination)
    {
        _harness.AddSnapshot(destination);
        await _harness.StepAsync();
        return IsGood("one");
    }
}
