using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

/// <summary>A file is deleted only if the deletion was aimed at its own KvSnapshot.</summary>
[Quick]
public sealed class SnapshotSafetyTests : IAsyncLifetime
{
    private readonly SnapshotHarness _harness = new();

    [Fact]
    public async Task The_file_outlives_the_CRD()
    {
        RejectSnapshots("create not allowed while custom resource definition is terminating");

        await MustKeepFileAsync("the KvSnapshot CRD is being deleted");
    }

    [Fact]
    public async Task The_file_outlives_the_namespace()
    {
        _harness.Api.IsEnding = true;

        await MustKeepFileAsync("the namespace is being deleted");
    }

    [Fact]
    public async Task The_file_outlives_a_cluster_that_owns_its_KvSnapshot()
    {
        V1OwnerReference owner = _harness.Api.All<V1KvCluster>()[0].MakeOwnerReference();
        _harness.Api.Change<V1KvSnapshot>("one", snapshot => snapshot.AddOwnerReference(owner));
        _harness.Api.Remove<V1KvCluster>("demo");

        await MustKeepFileAsync("the KvCluster demo");
    }

    [Fact]
    public async Task The_file_outlives_a_Helm_release()
    {
        _harness.Api.Change<V1KvSnapshot>("one", each => each.SetAnnotation("meta.helm.sh/release-name", "store"));

        await MustKeepFileAsync("the Helm release store");
    }

    [Fact]
    public async Task Nothing_is_deleted_while_the_cause_of_the_deletion_is_unknown()
    {
        RejectSnapshots("the user cannot create kvsnapshots");
        _harness.Delete("one");
        await _harness.StepAsync();
        Assert.Single(_harness.Kept);
        Assert.Matches("^DeletionBlocked .*cannot create kvsnapshots", _harness.Events[^1]);

        RejectSnapshots("exceeded quota: count/kvsnapshots.kvoperator.io");
        await _harness.StepAsync();
        Assert.Empty(_harness.Kept);
    }

    public async ValueTask InitializeAsync()
    {
        _harness.AddSecret();
        _harness.AddSnapshot(SnapshotHarness.ToS3(), SnapshotDeletion.Delete);
        await _harness.StepAsync();
    }

    public ValueTask DisposeAsync()
    {
        _harness.Dispose();
        return ValueTask.CompletedTask;
    }

    private void RejectSnapshots(string error) =>
        _harness.Api.Forbids = entity => entity is V1KvSnapshot ? error : null;

    private async Task MustKeepFileAsync(string reason)
    {
        _harness.Delete("one");
        await _harness.StepAsync();

        Assert.Empty(_harness.Snapshots);
        Assert.Single(_harness.Kept);
        Assert.Matches($"^SnapshotRetained The file s3://bucket/default/demo/one.db .*{reason}", _harness.Events[^1]);
    }
}
