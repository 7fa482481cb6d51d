using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Fleet;

/// <summary>Counts what routine work costs in a large fleet, and checks that it still notices what matters.</summary>
[Quick]
public sealed class FleetPaceTests : IDisposable
{
    private static readonly FleetPace Thousand = new(() => 1000);
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly BackupWorld _world = new();
    private readonly ArchiveReconciler _archives;

    public FleetPaceTests() => _archives = _world.Site.CreateArchiveReconciler(_world, Thousand);

    private V1Pod Archiver => _world.Site.Api.All<V1Pod>().Last(pod => pod.GetLabel(ArchiverPod.Label) is not null);

    public void Dispose() => _world.Dispose();

    [Fact]
    public void A_few_clusters_keep_the_usual_intervals()
    {
        var few = new FleetPace(() => 5);
        var usual = TimeSpan.FromSeconds(10);
        DateTimeOffset now = _world.Site.Clock.GetUtcNow();

        Assert.Equal((usual, usual), (few.BetweenPolls(usual), few.BetweenReports(usual)));
        Assert.Equal(now + usual, few.NextRead("u-1", now, usual));
    }

    [Fact]
    public void Clusters_that_were_read_together_are_spread_over_a_round_and_then_read_once_in_each()
    {
        DateTimeOffset start = _world.Site.Clock.GetUtcNow();
        string[] keys = [.. Enumerable.Range(0, 1000).Select(number => $"uid-{number}")];

        DateTimeOffset[] due = [.. keys.Select(key => Thousand.NextRead(key, start, TimeSpan.Zero))];

        Assert.InRange(due.CountBy(time => (int)(time - start).TotalMinutes).Max(minute => minute.Value), 30, 70);
        Assert.Equal(
            due.Select(time => time + Thousand.RereadRound),
            keys.Zip(due, (key, time) => Thousand.NextRead(key, time, TimeSpan.Zero)));
    }

    [Fact]
    public async Task A_working_archive_takes_one_request_in_two_minutes_and_a_few_in_each_round()
    {
        await SettleAsync();
        CallFaultInjector calls = _world.Site.CallFaultInjector;
        (int reads, int writes) = (calls.Reads, calls.WriteCount);

        await PollAsync(minutes: 30);

        Assert.InRange(calls.Reads - reads, 0, 5);
        Assert.InRange(calls.WriteCount - writes, 14, 16);
        Assert.True(_world.IsTrue(ArchiveReconciler.ConditionType));
        Assert.InRange(_world.Now - _world.Status.Archive!.Until!.Value, TimeSpan.Zero, 2 * Minute);
    }

    [Fact]
    public async Task New_credentials_reach_the_archiver_within_a_round()
    {
        await SettleAsync();
        string before = Archiver.Uid();

        _world.SetPassword("access", "bucket-renewed");
        await PollAsync(minutes: 34);

        Assert.NotEqual(before, Archiver.Uid());
    }

    [Fact]
    public async Task Settings_that_change_only_in_the_status_reach_the_archiver_at_the_next_poll()
    {
        await SettleAsync();
        string before = Archiver.Uid();

        _world.Site.Api.Change<V1KvCluster>("demo", cluster => cluster.Status.Image = "kv-node:10.4.0");
        await PollAsync(minutes: 1);

        Assert.NotEqual(before, Archiver.Uid());
    }

    [Fact]
    public async Task A_corrected_identity_is_noticed_at_the_next_poll()
    {
        _world.Hold(1);
        await SettleAsync();
        Assert.Equal("IdentityMismatch", _world.ReasonOf(ArchiveJobs.ConditionType));

        _world.Hold(0);
        await PollAsync(minutes: 1);

        Assert.Equal("Checking", _world.ReasonOf(ArchiveJobs.ConditionType));
    }

    private async Task SettleAsync()
    {
        await _world.StepAsync(30);
        _world.Site.Api.Change<V1KvCluster>("demo", cluster =>
            (cluster.Status.Phase, cluster.Status.ObservedGeneration) = ("Running", cluster.Generation()));
        await _archives.ReconcileAsync("default", "demo", CancellationToken.None);
    }

    private async Task PollAsync(int minutes)
    {
        for (int minute = 0; minute < minutes; minute++)
        {
            _world.Site.Clock.Advance(Minute);
            await _archives.PollAsync(_world.Site.Cluster, CancellationToken.None);
        }
    }
}
