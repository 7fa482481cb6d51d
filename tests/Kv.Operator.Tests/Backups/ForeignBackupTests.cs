using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

/// <summary>A cluster that starts empty where an earlier cluster of its name left backups.</summary>
[Quick]
public sealed class ForeignBackupTests : IAsyncLifetime
{
    private readonly SnapshotHarness _harness = new();

    private V1Condition? Condition => _harness.ConditionOf("ForeignBackups");

    private bool IsNewestInSubfolder =>
        _harness.Written[^1].Contains($"/{_harness.Cluster.Status.ClusterId}/", StringComparison.Ordinal);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task It_reports_them_once_and_keeps_its_snapshots_apart(bool areObjectsLeft)
    {
        Assert.Equal("NoneFound", Condition!.Reason);
        string[] earlier = [.. _harness.Kept.Keys.Order()];
        _harness.DoFolderJobsCrash = areObjectsLeft;
        StartEmpty(areObjectsLeft);

        await _harness.HoursAsync(4);

        Assert.Equal("True", Condition.Status);
        Assert.Contains($"newest of 2 is {earlier[1]},", Condition.Message, StringComparison.Ordinal);
        Assert.Single(_harness.Events, each => each.StartsWith("ForeignBackups ", StringComparison.Ordinal));
        string folder = $"s3://bucket/default/demo/{_harness.Cluster.Status.ClusterId}/";
        Assert.Equal(
            earlier, _harness.Kept.Keys.Where(url => !url.StartsWith(folder, StringComparison.Ordinal)).Order());
        Assert.Equal(4, _harness.Kept.Count);
    }

    [Fact]
    public async Task It_keeps_its_subfolder_after_it_is_resumed()
    {
        StartEmpty(areObjectsLeft: false);
        await _harness.HoursAsync(1);

        _harness.Recreate("u-3");
        await _harness.HoursAsync(1);

        Assert.Null(Condition);
        Assert.Contains($"/{_harness.Cluster.Status.ClusterId}/", _harness.Written[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_condition_clears_a_day_after_the_files_are_deleted()
    {
        StartEmpty(areObjectsLeft: false);
        await _harness.StepAsync();
        _harness.Kept.Clear();

        _harness.Clock.Advance(TimeSpan.FromDays(1));
        await _harness.StepAsync();

        Assert.Equal("False", Condition!.Status);
    }

    [Fact]
    public async Task A_cluster_that_cannot_list_the_files_still_takes_snapshots()
    {
        _harness.DoFolderJobsCrash = true;
        StartEmpty(areObjectsLeft: false);

        await _harness.StepAsync();

        Assert.Equal(("Unknown", "CheckFailed"), (Condition!.Status, Condition.Reason));
        Assert.Equal("Recent", _harness.ConditionOf("BackupReady")!.Reason);
        Assert.True(IsNewestInSubfolder);
        Assert.DoesNotContain(_harness.Api.All<V1Job>(), job => job.Name().EndsWith("-list", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_search_that_was_killed_names_the_cause()
    {
        _harness.CannotStart = pod => pod.Containers[0].Args[1] == "latest";
        StartEmpty(areObjectsLeft: false);
        await _harness.StepAsync();
        V1Job job = _harness.Api.All<V1Job>().Single(each => each.Name().EndsWith("-list", StringComparison.Ordinal));
        V1Pod search = _harness.Api.All<V1Pod>().Single(pod => pod.IsOwnedBy(job));

        var killed = new V1ContainerState { Terminated = new() { ExitCode = 137, Reason = "OOMKilled" } };
        _harness.Api.Change<V1Pod>(search.Name(), pod => pod.Status.ContainerStatuses[0].State = killed);
        await _harness.StepAsync();

        Assert.Contains("ran out of memory", Condition!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_search_gets_its_three_minutes_after_a_slow_node_and_never_counts_as_none_found()
    {
        _harness.CannotStart = pod => pod.Containers[0].Args[1] == "latest";
        StartEmpty(areObjectsLeft: false);
        int earlier = _harness.Written.Count;
        await _harness.StepAsync();
        _harness.Clock.Advance(TimeSpan.FromMinutes(14));
        _harness.StartContainers();

        _harness.Clock.Advance(TimeSpan.FromMinutes(2));
        await _harness.StepAsync();
        V1Job search = _harness.Api.All<V1Job>().Single(job => job.Name().EndsWith("-list", StringComparison.Ordinal));
        Assert.Equal((15 + 3) * 60, search.Spec.ActiveDeadlineSeconds);
        Assert.Equal(earlier, _harness.Written.Count);

        _harness.Clock.Advance(TimeSpan.FromMinutes(1));
        await _harness.StepAsync();
        Assert.Equal(("Unknown", "CheckFailed"), (Condition!.Status, Condition.Reason));
        Assert.Contains("did not finish within 180 seconds", Condition.Message, StringComparison.Ordinal);
        Assert.True(IsNewestInSubfolder);
    }

    [Fact]
    public async Task A_cluster_that_already_uses_the_usual_folder_stays_there_if_a_later_search_fails()
    {
        _harness.DoFolderJobsCrash = true;
        _harness.Api.Change<V1KvCluster>("demo", cluster =>
        {
            V1Condition known = cluster.Status.Conditions!.Single(each => each.Type == "ForeignBackups");
            (known.Status, known.Reason) = ("Unknown", "CheckFailed");
        });
        int earlier = _harness.Written.Count;

        await _harness.HoursAsync(1);

        Assert.Equal(("CheckFailed", earlier + 1), (Condition!.Reason, _harness.Written.Count));
        Assert.False(IsNewestInSubfolder);
    }

    [Fact]
    public async Task Wrong_credentials_in_the_first_hour_do_not_keep_a_cluster_in_the_subfolder()
    {
        _harness.Kept.Clear();
        _harness.DoJobsFail = true;
        StartEmpty(areObjectsLeft: false);
        await _harness.StepAsync();
        Assert.Equal(("CheckFailed", "Failed"), (Condition!.Reason, _harness.Only.Status.Phase));

        _harness.DoJobsFail = false;
        await _harness.HoursAsync(1);

        Assert.Equal(("NoneFound", 1), (Condition.Reason, _harness.Kept.Count));
        Assert.False(IsNewestInSubfolder);
    }

    [Fact]
    public async Task A_cluster_that_was_restored_from_a_snapshot_is_not_checked()
    {
        StartEmpty(areObjectsLeft: true);
        _harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Bootstrap = Disasters.Begin("daily"));

        await _harness.StepAsync();

        Assert.Null(Condition);
    }

    [Fact]
    public async Task A_failed_check_is_repeated_before_the_next_run()
    {
        _harness.DoFolderJobsCrash = true;
        StartEmpty(areObjectsLeft: false);
        await _harness.StepAsync();
        _harness.DoFolderJobsCrash = false;

        await _harness.HoursAsync(1);

        Assert.Contains($"/{_harness.Cluster.Status.ClusterId}/", _harness.Written[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_copy_keeps_its_snapshots_apart_from_its_originals_even_with_a_bootstrap()
    {
        StartEmpty(areObjectsLeft: false);
        _harness.Api.Change<V1KvCluster>("demo", cluster =>
            (cluster.Spec.Bootstrap, cluster.Status.CopiedAt) = (Disasters.Begin("daily"), DateTime.UnixEpoch));

        await _harness.HoursAsync(1);

        Assert.Contains("started from copied volumes", Condition!.Message, StringComparison.Ordinal);
        Assert.Contains($"/{_harness.Cluster.Status.ClusterId}/", _harness.Written[^1], StringComparison.Ordinal);
    }

    public async ValueTask InitializeAsync()
    {
        _harness.AddSecret();
        _harness.Form("u-1");
        _harness.Schedule(keepLast: 2);
        await _harness.HoursAsync(2);
    }

    public ValueTask DisposeAsync()
    {
        _harness.Dispose();
        return ValueTask.CompletedTask;
    }

    private void StartEmpty(bool areObjectsLeft)
    {
        foreach (V1KvSnapshot snapshot in areObjectsLeft ? [] : _harness.Snapshots)
            _harness.Api.Remove<V1KvSnapshot>(snapshot.Name());
        _harness.Form("u-2");
        _harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Snapshots!.Immediate = true);
    }
}
