using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Tests.Reconciling;

namespace Kv.Operator.Tests.Snapshots;

/// <summary>A file is deleted only if the deletion was aimed at its own KvSnapshot.</summary>
public sealed class SnapshotSafetyTests : IAsyncLifetime
{
    private readonly SnapshotHarness _world = new();

    [Fact]
    public async Task The_file_outlives_the_CRD()
    {
        RejectSnapshots("create not allowed while custom resource definition is terminating");

        await MustKeepFileAsync("the KvSnapshot CRD is being deleted");
    }

    [Fact]
    public async Task The_file_outlives_the_namespace()
    {
        _world.Api.IsEnding = true;

        await MustKeepFileAsync("the namespace is being deleted");
    }

    [Fact]
    public async Task The_file_outlives_a_cluster_that_owns_its_KvSnapshot()
    {
        V1OwnerReference owner = _world.Api.All<V1KvCluster>()[0].MakeOwnerReference();
        _world.Api.Change<V1KvSnapshot>("one", snapshot => snapshot.AddOwnerReference(owner));
        _world.Api.Remove<V1KvCluster>("demo");

        await MustKeepFileAsync("the KvCluster demo");
    }

    [Fact]
    public async Task The_file_outlives_a_Helm_release()
    {
        _world.Api.Change<V1KvSnapshot>("one", each => each.SetAnnotation("meta.helm.sh/release-name", "store"));

        await MustKeepFileAsync("the Helm release store");
    }

    [Fact]
    public async Task Nothing_is_deleted_while_the_cause_of_the_deletion_is_unknown()
    {
        RejectSnapshots("the user cannot create kvsnapshots");
        _world.Delete("one");
        await _world.StepAsync();
        Assert.Single(_world.Kept);
        Assert.Matches("^DeletionBlocked .*cannot create kvsnapshots", _world.Events[^1]);

        RejectSnapshots("exceeded quota: count/kvsnapshots.kvoperator.io");
        await _world.StepAsync();
        Assert.Empty(_world.Kept);
    }

    public async ValueTask InitializeAsync()
    {
        _world.AddSecret();
        _world.AddSnapshot(SnapshotHarness.ToS3(), SnapshotDeletion.Delete);
        await _world.StepAsync();
    }

    public ValueTask DisposeAsync()
    {
        _world.Dispose();
        return ValueTask.CompletedTask;
    }

    private void RejectSnapshots(string error) => _world.Api.Forbids = entity => entity is V1KvSnapshot ? error : null;

    private async Task MustKeepFileAsync(string reason)
    {
        _world.Delete("one");
        await _world.StepAsync();

        Assert.Empty(_world.Snapshots);
        Assert.Single(_world.Kept);
        Assert.Matches($"^SnapshotRetained The file s3://bucket/default/demo/one.db .*{reason}", _world.Events[^1]);
    }
}
