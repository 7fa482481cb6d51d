using k8s;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Deletion;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>The cleanup after a deleted KvCluster keeps or deletes each log claim together with its data claim.
/// </summary>
[Quick]
public sealed class LogClaimCleanupTests : IDisposable
{
    private readonly Harness _world = new();

    [Fact]
    public async Task A_data_claim_that_is_kept_keeps_its_log_claim()
    {
        await FormAsync();
        _world.Api.Change<V1PersistentVolumeClaim>(
            "data-demo-1", claim => claim.SetAnnotation(Names.InitializedFor, "abcdef"));

        Assert.Equal(["data-demo-1", "log-demo-1"], await CleanUpAsync());
    }

    [Fact]
    public async Task A_log_claim_is_deleted_although_an_earlier_attempt_has_deleted_only_its_data_claim()
    {
        await FormAsync();
        _world.Api.Remove<V1PersistentVolumeClaim>("data-demo-1");

        Assert.Empty(await CleanUpAsync());
    }

    [Fact]
    public async Task A_log_claim_that_a_backup_tool_has_restored_since_the_deletion_stays()
    {
        await FormAsync();
        _world.Api.Remove<V1PersistentVolumeClaim>("data-demo-1");
        DateTime beforeTheClaims = _world.Cluster!.CreationTimestamp()!.Value.AddSeconds(-1);

        Assert.Equal(["log-demo-1"], await CleanUpAsync(deletedAt: beforeTheClaims));
    }

    public void Dispose() => _world.Dispose();

    private async Task FormAsync()
    {
        _world.Change(cluster => cluster.Spec.Storage.Log = new() { Size = "2Gi" });
        await _world.StepUntilAsync(() => _world.Cluster!.Status.Phase == "Running");
    }

    /// <summary>Deletes the KvCluster without a reason to keep its data, and returns the claims that stay.</summary>
    private async Task<string[]> CleanUpAsync(DateTime? deletedAt = null)
    {
        var layout = new ClusterLayout(_world.Api.CopyOf(_world.Cluster!), new OperatorDefaults());
        layout.Cluster.Metadata.DeletionTimestamp = deletedAt ?? _world.Clock.GetUtcNow().UtcDateTime;
        _world.Api.Remove<V1KvCluster>("demo");

        // The safety invariants describe a cluster that exists.
        _world.CallFaultInjector.CheckInvariants = null;
        await new ClusterCleanup(_world.Api, new NoEvents())
            .AdvanceAsync(layout, reasonToKeep: null, CancellationToken.None);
        IEnumerable<V1PersistentVolumeClaim> kept =
            _world.Api.All<V1PersistentVolumeClaim>().Where(claim => claim.DeletionTimestamp() is null);
        return [.. kept.Select(claim => claim.Name()).Order(StringComparer.Ordinal)];
    }

    private sealed class NoEvents : ISnapshotEvents
    {
        public void Publish(IKubernetesObject<V1ObjectMeta> about, bool isWarning, string reason, string message)
        {
        }
    }
}
