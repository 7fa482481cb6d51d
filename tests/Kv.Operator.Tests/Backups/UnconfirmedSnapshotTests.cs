using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

/// <summary>Snapshots that are whole, but whose hash no member has confirmed.</summary>
[Quick]
public sealed class UnconfirmedSnapshotTests : IDisposable
{
    private readonly SnapshotHarness _world = new();

    public UnconfirmedSnapshotTests() => _world.AddSecret();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_file_is_kept_and_the_status_says_that_it_is_unconfirmed(bool isStatusLost)
    {
        _world.Confirms = false;
        _world.AddSnapshot(SnapshotHarness.ToS3());
        await _world.StepAsync();
        if (isStatusLost)
            _world.Api.Change<V1KvSnapshot>("one", each => each.Status = new());
        await _world.StepAsync();

        KvSnapshotStatus status = _world.Only.Status;
        Assert.Equal(("Done", false, _world.Kept.Keys.Single()), (status.Phase, status.Verified, status.Location));
        Assert.Equal(
            ["Ready False Unconfirmed", "Stalled True Unconfirmed"],
            status.Conditions!.Select(each => $"{each.Type} {each.Status} {each.Reason}"));
        Assert.Contains(
            _world.Ran.Single().Spec.Template.Spec.Containers[0].Env,
            each => each is { Name: "KV_SNAPSHOT_UNCONFIRMED_IS_RESULT", Value: "true" });
    }

    [Fact]
    public async Task They_never_displace_the_verified_snapshot_and_failures_never_displace_them()
    {
        _world.Schedule(keepLast: 1);
        await _world.HoursAsync(1);
        string verified = _world.Only.Status.Location!;

        _world.Confirms = false;
        await _world.HoursAsync(5);
        V1Condition ready = _world.ConditionOf("BackupReady")!;
        Assert.Matches("^TooOld .*no member has confirmed", $"{ready.Reason} {ready.Message}");
        _world.ErrorOf = container => container.Args[1] == "take" ? "no member responded" : null;
        await _world.HoursAsync(4);
        Assert.Equivalent(_world.Written.TakeLast(3).Append(verified), _world.Kept.Keys, strict: true);

        (_world.Confirms, _world.ErrorOf) = (true, _ => null);
        await _world.HoursAsync(1);
        Assert.Equal(_world.Written[^1], Assert.Single(_world.Kept.Keys));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("1d")]
    public async Task None_is_deleted_without_a_retention_or_within_its_time(string? keepFor)
    {
        _world.Confirms = false;
        _world.Schedule(keepLast: 1);
        _world.Api.Change<V1KvCluster>("demo", each => each.Spec.Snapshots!.Retention = new() { KeepFor = keepFor });

        await _world.HoursAsync(6);

        Assert.InRange(_world.Kept.Count, 6, 24);
        Assert.Equivalent(_world.Written, _world.Kept.Keys, strict: true);
    }

    [Fact]
    public async Task The_schedule_tries_again_before_its_next_run()
    {
        _world.Confirms = false;
        _world.Schedule(keepLast: 2);
        await _world.HoursAsync(1);

        _world.Confirms = true;
        _world.Clock.Advance(TimeSpan.FromMinutes(2));
        await _world.StepAsync();

        Assert.Equal("True", _world.ConditionOf("BackupReady")!.Status);
        Assert.Single(_world.Snapshots, SnapshotReport.IsUnconfirmed);
    }

    public void Dispose() => _world.Dispose();
}
