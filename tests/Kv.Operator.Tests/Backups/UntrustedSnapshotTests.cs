using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

/// <summary>The labels and annotations of a KvSnapshot prove neither that its bucket is allowed nor that its file
/// exists.</summary>
[Quick]
public sealed class UntrustedSnapshotTests : IDisposable
{
    private readonly SnapshotHarness _harness = new();

    public UntrustedSnapshotTests()
    {
        _harness.AddSecret();
        WatchedDeletions.Define(_harness.Api);
        _harness.Api.Add(new V1Namespace { Metadata = new() { Name = "default" } });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task No_Job_looks_for_a_file_in_a_forbidden_bucket(bool hasCluster)
    {
        await RestoreWithoutRecordAsync();
        if (!hasCluster)
            _harness.Api.Remove<V1KvCluster>("demo");

        await _harness.StepAsync();

        Assert.Equal("DestinationNotAllowed", SnapshotReport.ReasonOf(_harness.Only));
        Assert.Empty(_harness.Ran);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_successor_vouches_for_the_snapshot_or_the_bucket_that_it_names(bool namesSnapshot)
    {
        await RestoreWithoutRecordAsync();
        _harness.Api.Remove<V1KvCluster>("demo");
        _harness.Api.Add(new V1KvCluster
        {
            Metadata = new() { Name = "heir", NamespaceProperty = "default" },
            Spec = namesSnapshot
                ? new() { Bootstrap = Disasters.Begin("one") }
                : new() { AllowedSnapshotDestinations = [SnapshotHarness.ToS3()] },
        });

        await _harness.StepAsync();

        Assert.True(SnapshotReport.IsProven(_harness.Only));
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public async Task No_Job_copies_or_deletes_a_file_in_a_forbidden_bucket(bool usesFinalizer, bool keepsUid)
    {
        _harness.AddClaim();
        if (!usesFinalizer)
            _harness.StartWatching();
        await TakeAsync();
        V1KvSnapshot restored = SnapshotCopies.CopyOf(_harness.Only);
        restored.Metadata.Uid = keepsUid ? _harness.Only.Uid() : null;
        _harness.Api.Add(restored);
        _harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.AllowedSnapshotDestinations = null);
        _harness.AddSnapshot(SnapshotHarness.ToClaim(), name: "two");
        _harness.Api.Change<V1KvSnapshot>("two", copy => copy.Spec.CopyOf = "one");

        await _harness.StepAsync();
        Assert.Equal(["Verified", "DestinationNotAllowed"], _harness.Snapshots.Select(SnapshotReport.ReasonOf));
        _harness.Delete("one");
        await _harness.StepAsync();

        Assert.Equal("two", _harness.Only.Name());
        Assert.Empty(_harness.Ran);
    }

    [Fact]
    public async Task A_copy_fails_if_its_hash_is_not_that_of_the_original()
    {
        _harness.AddClaim();
        await TakeAsync();
        _harness.Api.Change<V1KvSnapshot>("one", original => original.Status.Sha256 = "cd");
        _harness.AddSnapshot(SnapshotHarness.ToClaim(), name: "two");
        _harness.Api.Change<V1KvSnapshot>("two", copy => copy.Spec.CopyOf = "one");

        await _harness.StepAsync(20);

        Assert.Equal(["Verified", "JobFailed"], _harness.Snapshots.Select(SnapshotReport.ReasonOf));
    }

    [Fact]
    public async Task The_file_of_a_deleted_cluster_can_still_be_deleted()
    {
        await TakeAsync();
        _harness.Api.Remove<V1KvCluster>("demo");

        _harness.Delete("one");
        await _harness.StepAsync();

        Assert.Empty(_harness.Kept);
    }

    [Fact]
    public async Task A_made_up_record_neither_expires_a_backup_nor_counts_as_one()
    {
        _harness.Schedule(keepLast: 1);
        await _harness.HoursAsync(1);
        string real = _harness.Only.Name();
        _harness.Api.Add(KubernetesJson.Deserialize<V1KvSnapshot>(
            KubernetesJson.Serialize(SnapshotCopies.CopyOf(_harness.Only))
                .Replace(real, "made-up", StringComparison.Ordinal)
                .Replace("2026-", "2099-", StringComparison.Ordinal)));

        await _harness.StepAsync();
        Assert.Equal(2, _harness.Snapshots.Count(SnapshotReport.IsGood));
        Assert.Single(_harness.Kept);

        _harness.DeleteWithFile(real);
        await _harness.StepAsync();
        Assert.Equal("NoneLeft", _harness.ConditionOf("BackupReady")!.Reason);
    }

    public void Dispose() => _harness.Dispose();

    private async Task TakeAsync()
    {
        _harness.AddSnapshot(SnapshotHarness.ToS3(), SnapshotDeletion.Delete);
        await _harness.StepAsync();
        _harness.Ran.Clear();
    }

    private async Task RestoreWithoutRecordAsync()
    {
        await TakeAsync();
        V1KvSnapshot copy = SnapshotCopies.CopyOf(_harness.Only, hasRecord: false);
        copy.SetLabel(Names.VeleroRestore, "drill");
        _harness.Api.Add(copy);
        _harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.AllowedSnapshotDestinations = []);
    }
}
