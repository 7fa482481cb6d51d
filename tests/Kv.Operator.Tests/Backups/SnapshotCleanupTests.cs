using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

/// <summary>Deleting snapshots without finalizers. Each test starts with a snapshot of an earlier operator.</summary>
[Quick]
public sealed class SnapshotCleanupTests : IAsyncLifetime
{
    private readonly SnapshotHarness _harness = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_file_and_the_Job_are_deleted_after_the_KvSnapshot(bool hasSidecar)
    {
        _harness.HasSidecar = hasSidecar;
        _harness.Delete("one");
        Assert.Empty(_harness.Snapshots);
        await _harness.StepAsync();

        Assert.Empty(_harness.Kept);
        Assert.DoesNotContain(_harness.Api.All<V1Job>(), job => job.OwnerReferences() is null or []);
        Assert.Matches("^SnapshotDeleted ", _harness.Events[^1]);
    }

    [Theory]
    [InlineData("{")]
    [InlineData("null")]
    [InlineData("{}")]
    public async Task A_deletion_Job_with_a_damaged_annotation_stops_no_snapshot(string annotation)
    {
        const string Key = "kvoperator.io/deleted-snapshot";
        _harness.DoJobsFail = true;
        _harness.Delete("one");
        await _harness.StepAsync();
        V1Job deletion = _harness.Api.All<V1Job>().Single(job => job.GetAnnotation(Key) is not null);
        _harness.Api.Change<V1Job>(deletion.Name(), job => job.SetAnnotation(Key, annotation));
        _harness.DoJobsFail = false;
        _harness.Kept.Clear();

        _harness.AddSnapshot(SnapshotHarness.ToS3());
        await _harness.StepAsync();

        Assert.Equal(SnapshotReport.Done, _harness.Only.Status.Phase);
    }

    [Fact]
    public async Task A_failed_deletion_is_retried_after_a_restart_and_delays_a_snapshot_of_the_same_name()
    {
        _harness.DoJobsFail = true;
        _harness.Delete("one");
        _harness.AddSnapshot(SnapshotHarness.ToS3());
        await _harness.StepAsync();
        Assert.Matches("^DeletionFailed .*on fire.*delete the Job one-", _harness.Events[^1]);
        Assert.Matches("to delete an earlier snapshot", _harness.Only.Status.Message);

        _harness.DoJobsFail = false;
        _harness.StartWatching();
        _harness.Clock.Advance(TimeSpan.FromMinutes(10));
        await _harness.StepAsync();

        Assert.Equal(_harness.Only.Uid(), Assert.Single(_harness.Kept).Value);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task The_file_outlives_the_CRD(bool isRecreated) =>
        MustOutliveAsync<V1CustomResourceDefinition>(isRecreated, "the CRD");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task The_file_outlives_the_namespace(bool isRecreated) =>
        MustOutliveAsync<V1Namespace>(isRecreated, "the namespace");

    [Fact]
    public Task The_file_outlives_a_Helm_release()
    {
        _harness.Api.Change<V1KvSnapshot>("one", each => each.SetAnnotation("meta.helm.sh/release-name", "store"));
        return MustKeepFileAsync("^SnapshotRetained .*Helm");
    }

    [Fact]
    public Task The_file_is_kept_if_the_final_policy_is_unknown()
    {
        _harness.Deletions!.MissesEvents = true;
        return MustKeepFileAsync("^SnapshotRetained .*did not see");
    }

    [Fact]
    public Task A_policy_that_changed_just_before_the_deletion_counts()
    {
        _harness.Api.Change<V1KvSnapshot>("one", each => each.Spec.DeletionPolicy = SnapshotDeletion.Retain);
        return MustKeepFileAsync("^Verified ");
    }

    [Fact]
    public async Task An_operator_that_is_losing_its_permissions_adds_no_finalizer_and_deletes_no_file()
    {
        _harness.CallFaultInjector.Forbid = call => call.What == "get V1CustomResourceDefinition";
        await _harness.StepAsync();
        await MustKeepFileAsync("^DeletionBlocked ");
    }

    [Fact]
    public async Task An_operator_that_may_not_read_CRDs_uses_the_finalizer()
    {
        _harness.CallFaultInjector.Forbid = call => call.What == "get V1CustomResourceDefinition";
        _harness.StartWatching();
        await _harness.StepAsync();

        _harness.Delete("one");
        Assert.True(_harness.Only.HasFinalizer(SnapshotNames.Finalizer));
        await _harness.StepAsync();
        Assert.Empty(_harness.Kept);
    }

    public async ValueTask InitializeAsync()
    {
        WatchedDeletions.Define(_harness.Api);
        _harness.Api.Add(new V1Namespace { Metadata = new() { Name = "default" } });
        _harness.AddSecret();
        _harness.AddSnapshot(SnapshotHarness.ToS3(), SnapshotDeletion.Delete);
        await _harness.StepAsync();
        _harness.StartWatching();
        await _harness.StepAsync();
    }

    public ValueTask DisposeAsync()
    {
        _harness.Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task MustOutliveAsync<TParent>(bool isRecreated, string reason)
        where TParent : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        TParent parent = KubernetesJson.Clone(_harness.Api.All<TParent>()[^1]);
        if (isRecreated)
        {
            _harness.Api.Add(parent);
        }
        else
        {
            var ending = KubernetesJson.Clone(parent);
            ending.Metadata.Finalizers = ["kubernetes"];
            ending.Metadata.DeletionTimestamp = _harness.Clock.GetUtcNow().UtcDateTime;
            await _harness.Api.PatchAsync(parent, ending);
        }

        await MustKeepFileAsync($"^SnapshotRetained .*{reason}");
    }

    private async Task MustKeepFileAsync(string lastEvent)
    {
        _harness.Delete("one");
        Assert.Empty(_harness.Snapshots);
        await _harness.StepAsync();

        Assert.Single(_harness.Kept);
        Assert.Matches(lastEvent, _harness.Events[^1]);
    }
}
