using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Snapshots;
using Kv.Operator.Tests.Reconciling;

namespace Kv.Operator.Tests.Snapshots;

/// <summary>Deleting snapshots without finalizers. Each test starts with a snapshot of an earlier operator.</summary>
public sealed class SnapshotCleanupTests : IAsyncLifetime
{
    private readonly SnapshotHarness _world = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_file_and_the_Job_are_deleted_after_the_KvSnapshot(bool hasSidecar)
    {
        _world.HasSidecar = hasSidecar;
        _world.Delete("one");
        Assert.Empty(_world.Snapshots);
        await _world.StepAsync();

        Assert.Empty(_world.Kept);
        Assert.DoesNotContain(_world.Api.All<V1Job>(), job => job.OwnerReferences() is null or []);
        Assert.Matches("^SnapshotDeleted ", _world.Events[^1]);
    }

    [Fact]
    public async Task A_failed_deletion_is_retried_after_a_restart_and_delays_a_snapshot_of_the_same_name()
    {
        _world.DoJobsFail = true;
        _world.Delete("one");
        _world.AddSnapshot(SnapshotHarness.ToS3());
        await _world.StepAsync();
        Assert.Matches("^DeletionFailed .*on fire.*delete the Job one-", _world.Events[^1]);
        Assert.Matches("to delete an earlier snapshot", _world.Only.Status.Message);

        _world.DoJobsFail = false;
        _world.StartWatching();
        _world.Clock.Advance(TimeSpan.FromMinutes(10));
        await _world.StepAsync();

        Assert.Equal(_world.Only.Uid(), Assert.Single(_world.Kept).Value);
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
        _world.Api.Change<V1KvSnapshot>("one", each => each.SetAnnotation("meta.helm.sh/release-name", "store"));
        return MustKeepFileAsync("^SnapshotRetained .*Helm");
    }

    [Fact]
    public Task The_file_is_kept_if_the_final_policy_is_unknown()
    {
        _world.Deletions!.MissesEvents = true;
        return MustKeepFileAsync("^SnapshotRetained .*did not see");
    }

    [Fact]
    public Task A_policy_that_changed_just_before_the_deletion_counts()
    {
        _world.Api.Change<V1KvSnapshot>("one", each => each.Spec.DeletionPolicy = SnapshotDeletion.Retain);
        return MustKeepFileAsync("^Verified ");
    }

    [Fact]
    public async Task An_operator_that_is_losing_its_permissions_adds_no_finalizer_and_deletes_no_file()
    {
        _world.CallFaultInjector.Forbid = call => call.What == "get V1CustomResourceDefinition";
        await _world.StepAsync();
        await MustKeepFileAsync("^DeletionBlocked ");
    }

    [Fact]
    public async Task An_operator_that_may_not_read_CRDs_uses_the_finalizer()
    {
        _world.CallFaultInjector.Forbid = call => call.What == "get V1CustomResourceDefinition";
        _world.StartWatching();
        await _world.StepAsync();

        _world.Delete("one");
        Assert.True(_world.Only.HasFinalizer(SnapshotNames.Finalizer));
        await _world.StepAsync();
        Assert.Empty(_world.Kept);
    }

    public async ValueTask InitializeAsync()
    {
        WatchedDeletions.Define(_world.Api);
        _world.Api.Add(new V1Namespace { Metadata = new() { Name = "default" } });
        _world.AddSecret();
        _world.AddSnapshot(SnapshotHarness.ToS3(), SnapshotDeletion.Delete);
        await _world.StepAsync();
        _world.StartWatching();
        await _world.StepAsync();
    }

    public ValueTask DisposeAsync()
    {
        _world.Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task MustOutliveAsync<TParent>(bool isRecreated, string reason)
        where TParent : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        TParent parent = KubernetesJson.Clone(_world.Api.All<TParent>()[^1]);
        if (isRecreated)
        {
            _world.Api.Add(parent);
        }
        else
        {
            var ending = KubernetesJson.Clone(parent);
            ending.Metadata.Finalizers = ["kubernetes"];
            ending.Metadata.DeletionTimestamp = _world.Clock.GetUtcNow().UtcDateTime;
            await _world.Api.PatchAsync(parent, ending);
        }

        await MustKeepFileAsync($"^SnapshotRetained .*{reason}");
    }

    private async Task MustKeepFileAsync(string lastEvent)
    {
        _world.Delete("one");
        Assert.Empty(_world.Snapshots);
        await _world.StepAsync();

        Assert.Single(_world.Kept);
        Assert.Matches(lastEvent, _world.Events[^1]);
    }
}
