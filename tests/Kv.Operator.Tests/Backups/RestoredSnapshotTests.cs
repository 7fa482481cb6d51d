using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

/// <summary>KvSnapshots that a backup tool restores or copies.</summary>
[Quick]
public sealed class RestoredSnapshotTests : IDisposable
{
    private readonly SnapshotHarness _harness = new();

    public RestoredSnapshotTests()
    {
        _harness.AddSecret();
        _harness.AddClaim();
        _harness.Form("u-1");
        WatchedDeletions.Define(_harness.Api);
        _harness.Api.Add(new V1Namespace { Metadata = new() { Name = "default" } });
        _harness.StartWatching();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Scheduled_snapshots_are_ready_again_and_expire_in_their_order(bool hasRecord)
    {
        _harness.Schedule(keepLast: 3);
        await _harness.HoursAsync(3);
        V1KvSnapshot[] before = [.. _harness.Snapshots];

        Restore(hasRecord, uid: "u-2");
        await _harness.StepAsync();

        Assert.Equal(before.Select(SnapshotCopies.FactsOf), _harness.Snapshots.Select(SnapshotCopies.FactsOf));
        Assert.Equal(3, _harness.Written.Count);
        Assert.Equal(hasRecord ? "NoneYet" : "Recent", _harness.ConditionOf("BackupReady")!.Reason);

        // A restored snapshot pushes out no other, even if a Job has verified its file.
        await _harness.HoursAsync(2);
        Assert.Equal(_harness.Written, _harness.Kept.Keys.Order());
        await _harness.HoursAsync(1);
        Assert.Equal(_harness.Written[3..], _harness.Kept.Keys.Order());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_cluster_with_another_ID_neither_expires_nor_deletes_the_files(bool hasRecord)
    {
        _harness.Schedule(keepLast: 1);
        await _harness.HoursAsync(1);
        string name = _harness.Only.Name();
        Restore(hasRecord, uid: "u-2");
        _harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Status.ClusterId = "def");

        await _harness.HoursAsync(3);
        Assert.True(SnapshotReport.IsGood(_harness.Snapshots.Single(each => each.Name() == name)));
        _harness.Delete(name);
        await _harness.StepAsync();

        Assert.Contains(_harness.Written[0], _harness.Kept.Keys);
        Assert.StartsWith("SnapshotRetained ", _harness.Events[^1], StringComparison.Ordinal);
    }

    /// <summary>The copy's cluster even has the original's ID here.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_copy_from_another_namespace_is_ready_but_never_deletes_the_file(bool usesFinalizer)
    {
        _harness.Schedule(keepLast: 1);
        await _harness.HoursAsync(1);
        (string name, string url) = (_harness.Only.Name(), _harness.Written[0].Replace("/default/", "/prod/"));
        _harness.Kept[url] = _harness.Only.Uid();
        EditRecord(name, "default", "prod");
        _harness.CallFaultInjector.Forbid = call => usesFinalizer && call.What == "get V1CustomResourceDefinition";
        Restore(hasRecord: true, uid: "u-2");

        await _harness.HoursAsync(3);
        Assert.Equal(url, _harness.Snapshots.Single(each => each.Name() == name).Status.Location);
        _harness.DeleteWithFile(name);
        await _harness.StepAsync();

        Assert.Contains(url, _harness.Kept.Keys);
        Assert.EndsWith("a copy from the namespace prod.", _harness.Events[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_snapshot_of_an_earlier_release_gets_its_record_and_needs_no_cluster_or_Job_later()
    {
        await TakeAsync();
        _harness.Api.Change<V1KvSnapshot>("one", each =>
            (each.Metadata.Annotations, each.Status.ObservedGeneration, each.Status.ClusterId) = (null, null, null));
        await _harness.StepAsync();
        V1KvSnapshot before = _harness.Only;

        Restore(hasRecord: true);
        _harness.Api.Remove<V1KvCluster>("demo");
        await _harness.StepAsync();

        Assert.Equal(SnapshotCopies.FactsOf(before), SnapshotCopies.FactsOf(_harness.Only));
        Assert.Equal(before.Status.CompletedAt, _harness.Only.Status.CompletedAt);
        Assert.NotNull(_harness.Only.Status.ClusterId);
        Assert.Empty(_harness.Api.All<V1Job>());
    }

    [Theory]
    [InlineData("labelled by Velero")]
    [InlineData("older than its cluster's quorum")]
    public async Task A_manual_snapshot_without_a_record_is_verified_instead_of_taken(string evidence)
    {
        await TakeAsync();
        Restore(hasRecord: false, uid: "u-2");
        _harness.Clock.Advance(TimeSpan.FromSeconds(20));
        var available = new V1Condition
        {
            Type = "Available",
            Status = "True",
            LastTransitionTime = _harness.Clock.GetUtcNow().UtcDateTime,
        };
        if (evidence == "labelled by Velero")
            _harness.Api.Change<V1KvSnapshot>("one", each => each.SetLabel("velero.io/restore-name", "drill"));
        else
            _harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Status.Conditions = [available]);

        await _harness.StepAsync();

        Assert.True(_harness.Only.Status is { Verified: true, Restored: true, CompletedAt: null });
        Assert.Single(_harness.Written);
    }

    [Fact]
    public async Task An_old_file_passes_for_a_new_snapshot_of_its_name_only_on_request()
    {
        await TakeAsync();
        Restore(hasRecord: false);
        await _harness.StepAsync();
        Assert.Equal(["Ready False", "Stalled True"], _harness.Only.Status.Conditions!.Select(Words));
        Assert.DoesNotContain("delete", _harness.Only.Status.Message, StringComparison.OrdinalIgnoreCase);

        _harness.Api.Change<V1KvSnapshot>("one", each => each.SetAnnotation(SnapshotNames.UseExistingFile, "true"));
        await _harness.StepAsync();

        Assert.Equal(["Ready True"], _harness.Only.Status.Conditions!.Select(Words));
        Assert.Single(_harness.Written);
    }

    [Theory]
    [InlineData(true, "Verified", "10.6.0")]
    [InlineData(false, "FileMissing", "10.6.0")]
    [InlineData(true, "Verified", "3.7.1")]
    public async Task A_snapshot_that_was_running_is_done_only_if_its_file_was_written(
        bool isWritten, string reason, string release)
    {
        _harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Version = release);
        _harness.AreJobsStuck = !isWritten;
        _harness.AddSnapshot(SnapshotHarness.ToS3());
        await _harness.StepAsync(1);
        V1Job job = Assert.Single(_harness.Api.All<V1Job>());
        Restore(hasRecord: true);
        _harness.Api.Add(new V1Job { Metadata = SnapshotCopies.CopyOf(job.Metadata), Spec = job.Spec });
        _harness.AreJobsStuck = false;

        await _harness.StepAsync();

        Assert.Equal(reason, SnapshotReport.ReasonOf(_harness.Only));
        Assert.Equal(isWritten ? 1 : 0, _harness.Written.Count);
        Assert.Equal("verify", _harness.Ran[^1].Spec.Template.Spec.Containers[0].Args[1]);
        Assert.Empty(_harness.Api.All<V1Job>());
    }

    [Fact]
    public async Task A_file_that_cannot_be_verified_is_never_deleted()
    {
        await TakeAsync();
        Restore(hasRecord: false);
        _harness.Api.Change<V1KvSnapshot>("one", each => each.SetAnnotation(SnapshotNames.UseExistingFile, "true"));
        await _harness.StepAsync(3);
        _harness.DoJobsFail = true;
        await _harness.StepAsync();
        Assert.True(_harness.Only.Status is { Phase: SnapshotReport.Failed, Owner: not null });

        _harness.DoJobsFail = false;
        _harness.Delete("one");
        await _harness.StepAsync();

        Assert.Single(_harness.Kept);
    }

    [Fact]
    public async Task A_forced_replace_keeps_the_file_and_a_later_deletion_removes_it()
    {
        await TakeAsync();
        V1KvSnapshot copy = SnapshotCopies.CopyOf(_harness.Only);
        _harness.Delete("one");
        _harness.Api.Add(copy);
        await _harness.StepAsync();
        Assert.Single(_harness.Kept);

        _harness.Delete("one");
        await _harness.StepAsync();
        Assert.Empty(_harness.Kept);
    }

    [Theory]
    [InlineData("demo/one.db", "demo/two.db")]
    [InlineData("\"ab\"", "\"$(AWS_SECRET_ACCESS_KEY)\"")]
    [InlineData("{", "[")]
    public async Task A_record_that_does_not_describe_its_KvSnapshot_is_ignored(string text, string replacement)
    {
        await TakeAsync();
        EditRecord("one", text, replacement);
        Restore(hasRecord: true);

        await _harness.StepAsync();

        Assert.Equal(SnapshotReport.Failed, _harness.Only.Status.Phase);
    }

    [Theory]
    [InlineData(false, false, "Verified")]
    [InlineData(true, false, "DestinationNotAllowed")]
    [InlineData(false, true, "DestinationNotAllowed")]
    public async Task A_bucket_in_use_stays_allowed_unless_there_is_a_list(bool hasList, bool isRestored, string reason)
    {
        await TakeAsync();
        if (isRestored)
            Restore(hasRecord: true);
        _harness.Api.Change<V1KvCluster>("demo", each => each.Spec.AllowedSnapshotDestinations = hasList ? [] : null);
        _harness.AddSnapshot(SnapshotHarness.ToS3(), name: "two");
        _harness.AddSnapshot(new SnapshotDestination { S3 = new() { Bucket = "other" } }, name: "zero");

        await _harness.StepAsync();

        Assert.Equal(["Verified", reason, "DestinationNotAllowed"], _harness.Snapshots.Select(SnapshotReport.ReasonOf));
    }

    public void Dispose() => _harness.Dispose();

    private static string Words(V1Condition condition) => $"{condition.Type} {condition.Status}";

    private Task TakeAsync()
    {
        _harness.AddSnapshot(SnapshotHarness.ToS3(), SnapshotDeletion.Delete);
        return _harness.StepAsync();
    }

    private void EditRecord(string name, string text, string replacement) =>
        _harness.Api.Change<V1KvSnapshot>(name, each => each.SetAnnotation(
            SnapshotNames.Record, each.GetAnnotation(SnapshotNames.Record)!.Replace(text, replacement)));

    /// <summary>Recreates the objects while no operator runs.</summary>
    /// <param name="uid">The KvCluster's new UID; null if it stays.</param>
    private void Restore(bool hasRecord, string? uid = null)
    {
        foreach (V1KvSnapshot snapshot in _harness.Snapshots)
            _harness.Api.Add(SnapshotCopies.CopyOf(snapshot, hasRecord));
        foreach (V1Job job in _harness.Api.All<V1Job>())
            _harness.Api.Remove<V1Job>(job.Name());
        if (uid is not null)
            _harness.Recreate(uid);
        _harness.StartWatching();
    }
}
