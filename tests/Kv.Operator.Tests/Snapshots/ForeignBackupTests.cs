using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Reconciling;

namespace Kv.Operator.Tests.Snapshots;

/// <summary>A cluster that starts empty where an earlier cluster of its name left backups.</summary>
public sealed class ForeignBackupTests : IAsyncLifetime
{
    private readonly SnapshotHarness _world = new();

    private V1Condition? Condition => _world.ConditionOf("ForeignBackups");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task It_reports_them_once_and_keeps_its_snapshots_apart(bool areObjectsLeft)
    {
        Assert.Equal("NoneFound", Condition!.Reason);
        string[] earlier = [.. _world.Kept.Keys.Order()];
        _world.HasEarlierImage = areObjectsLeft;
        StartEmpty(areObjectsLeft);

        await _world.HoursAsync(4);

        Assert.Equal("True", Condition.Status);
        Assert.Contains($"newest of 2 is {earlier[1]},", Condition.Message, StringComparison.Ordinal);
        Assert.Single(_world.Events, each => each.StartsWith("ForeignBackups ", StringComparison.Ordinal));
        string folder = $"s3://bucket/default/demo/{_world.Cluster.Status.ClusterId}/";
        Assert.Equal(earlier, _world.Kept.Keys.Where(url => !url.StartsWith(folder, StringComparison.Ordinal)).Order());
        Assert.Equal(4, _world.Kept.Count);
    }

    [Fact]
    public async Task It_keeps_its_subfolder_after_it_is_resumed()
    {
        StartEmpty(areObjectsLeft: false);
        await _world.HoursAsync(1);

        _world.Recreate("u-3");
        await _world.HoursAsync(1);

        Assert.Null(Condition);
        Assert.Contains($"/{_world.Cluster.Status.ClusterId}/", _world.Written[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_condition_clears_a_day_after_the_files_are_deleted()
    {
        StartEmpty(areObjectsLeft: false);
        await _world.StepAsync();
        _world.Kept.Clear();

        _world.Clock.Advance(TimeSpan.FromDays(1));
        await _world.StepAsync();

        Assert.Equal("False", Condition!.Status);
    }

    [Fact]
    public async Task An_image_that_cannot_list_the_files_still_takes_snapshots()
    {
        _world.HasEarlierImage = true;
        StartEmpty(areObjectsLeft: false);

        await _world.StepAsync();

        Assert.Equal(("Unknown", "CheckFailed"), (Condition!.Status, Condition.Reason));
        Assert.Equal("Recent", _world.ConditionOf("BackupReady")!.Reason);
        Assert.DoesNotContain(_world.Api.All<V1Job>(), job => job.Name().EndsWith("-list", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_cluster_that_was_restored_from_a_snapshot_is_not_checked()
    {
        StartEmpty(areObjectsLeft: true);
        _world.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Bootstrap = Disasters.Begin("daily"));

        await _world.StepAsync();

        Assert.Null(Condition);
    }

    [Fact]
    public async Task A_failed_check_is_repeated_before_the_next_run()
    {
        _world.HasEarlierImage = true;
        StartEmpty(areObjectsLeft: false);
        await _world.StepAsync();
        _world.HasEarlierImage = false;

        await _world.HoursAsync(1);

        Assert.Contains($"/{_world.Cluster.Status.ClusterId}/", _world.Written[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_copy_keeps_its_snapshots_apart_from_its_originals_even_with_a_bootstrap()
    {
        StartEmpty(areObjectsLeft: false);
        _world.Api.Change<V1KvCluster>("demo", cluster =>
            (cluster.Spec.Bootstrap, cluster.Status.CopiedAt) = (Disasters.Begin("daily"), DateTime.UnixEpoch));

        await _world.HoursAsync(1);

        Assert.Contains("started from copied volumes", Condition!.Message, StringComparison.Ordinal);
        Assert.Contains($"/{_world.Cluster.Status.ClusterId}/", _world.Written[^1], StringComparison.Ordinal);
    }

    public async ValueTask InitializeAsync()
    {
        _world.AddSecret();
        _world.Form("u-1");
        _world.Schedule(keepLast: 2);
        await _world.HoursAsync(2);
    }

    public ValueTask DisposeAsync()
    {
        _world.Dispose();
        return ValueTask.CompletedTask;
    }

    private void StartEmpty(bool areObjectsLeft)
    {
        foreach (V1KvSnapshot snapshot in areObjectsLeft ? [] : _world.Snapshots)
            _world.Api.Remove<V1KvSnapshot>(snapshot.Name());
        _world.Form("u-2");
        _world.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Snapshots!.Immediate = true);
    }
}
