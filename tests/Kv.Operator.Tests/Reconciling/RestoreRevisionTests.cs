using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;
using static System.StringComparison;
using static Kv.Operator.Api.RestorePhase;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>The revision after a restore is small, and goes back only if a person asks for that.
/// <see cref="SimulatedMembers"/> fails a test in which it goes back.</summary>
[Quick]
public sealed class RestoreRevisionTests : IDisposable
{
    private const long Bump = SnapshotSource.DefaultBump;
    private const long FifteenDigits = 100_000_000_000_000;

    private readonly Harness _world = new();

    [Fact]
    public void The_clock_keeps_up_with_earlier_operators_until_November_2027_and_has_14_digits_until_2061()
    {
        Assert.Equal(0, RevisionFloor.At(DateTimeOffset.UnixEpoch));
        Assert.Equal(63_072_000_000_000, RevisionFloor.At(Month(2027, 1)));
        Assert.Equal((Month(2027, 11) - Month(2025, 1)).Ticks / 10, RevisionFloor.At(Month(2027, 11)));
        Assert.Equal(89_468_928_000_000, RevisionFloor.At(Month(2028, 4)));
        Assert.InRange(RevisionFloor.At(Month(2061, 1)), RevisionFloor.At(Month(2060, 12)) + 1, FifteenDigits - 1);
    }

    [Fact]
    public void A_restore_in_place_between_two_disasters_stays_below_the_second()
    {
        DateTimeOffset first = Month(2030, 1);

        long between = RevisionFloor.Above(RevisionFloor.At(first) + 5, first.AddHours(1));

        Assert.InRange(between, RevisionFloor.At(first) + 6, RevisionFloor.At(first.AddHours(1)));
    }

    [Theory]
    [InlineData(100, 41)]
    [InlineData(100, 5 * Bump)]
    [InlineData(FifteenDigits, 41)]
    public async Task With_a_quorum_the_revision_is_a_bump_above_the_cluster_and_the_snapshot(long own, long saved)
    {
        await StartAsync(own, saved);

        await RestoreAsync("one", SimulatedRestores.Daily);

        Assert.Equal(Math.Max(own, saved) + Bump, _world.Members.Revision);
        Assert.EndsWith($"begins at revision {_world.Members.Revision}.", Summary("one"), Ordinal);
    }

    [Fact]
    public async Task A_cluster_that_was_created_again_does_not_know_what_followed_an_older_snapshot()
    {
        await StartAsync(1, daysOld: 1);
        long clock = RevisionFloor.At(_world.Clock.GetUtcNow());

        await RestoreAsync("one", SimulatedRestores.Daily);

        Assert.InRange(_world.Members.Revision, clock, RevisionFloor.At(_world.Clock.GetUtcNow()));
    }

    [Fact]
    public async Task A_survivor_does_not_know_the_highest_revision()
    {
        await StartAsync(100);
        await StopAsync("demo-1", "demo-2");
        long clock = RevisionFloor.At(_world.Clock.GetUtcNow());

        await RestoreAsync("one", new RestoreOrigin { Survivor = new() });

        Assert.InRange(_world.Members.Revision, clock, RevisionFloor.At(_world.Clock.GetUtcNow()));
    }

    [Fact]
    public async Task A_cluster_that_is_ahead_of_the_clock_stays_ahead_although_no_member_answers()
    {
        await StartAsync(FifteenDigits);
        await StopAsync("demo-0", "demo-1", "demo-2");

        await RestoreAsync("one", SimulatedRestores.Daily);

        Assert.InRange(_world.Members.Revision, FifteenDigits + 1, FifteenDigits + (2 * Bump));
    }

    [Fact]
    public async Task A_named_revision_can_go_back_after_a_warning_and_the_next_restore_continues_from_it()
    {
        await StartAsync(FifteenDigits);
        await RestoreAsync("high", SimulatedRestores.Daily);
        await AskAsync("low", newRevision: 5000, AwaitingConfirmation);
        Assert.Contains("the revision may go back", Summary("low"), Ordinal);

        _world.Restores.Confirm("low");
        await _world.Restores.UntilAsync("low", Switching);
        _world.Members.Revision = 1; // Permits the step back.
        await _world.SettleAsync();
        Assert.Equal((5000, null), (_world.Members.Revision, _world.Cluster!.Status.RevisionLead));

        await RestoreAsync("next", SimulatedRestores.Daily);
        Assert.Equal(5000 + Bump, _world.Members.Revision);
    }

    [Fact]
    public async Task A_named_revision_must_be_above_the_data_and_expires_unwarned_if_the_cluster_gets_near()
    {
        await StartAsync(100);
        await AskAsync("low", SimulatedRestores.SourceRevision, Refused);
        await AskAsync("high", 2 * Bump, AwaitingConfirmation);
        Assert.DoesNotContain("may go back", Summary("high"), Ordinal);

        _world.Members.Revision = (2 * Bump) - 10;
        _world.Restores.Confirm("high");

        await _world.Restores.UntilAsync("high", Expired);
    }

    [Theory]
    [InlineData(41, 5000L, 5000, 5000)]
    [InlineData(FifteenDigits, null, FifteenDigits + (86 * Bump), FifteenDigits + (88 * Bump))]
    public async Task A_new_cluster_takes_the_named_revision_or_keeps_the_lead_of_its_snapshot(
        long saved, long? named, long min, long max)
    {
        AddSnapshot(saved, daysOld: 1);
        _world.Change(cluster =>
            cluster.Spec.Bootstrap = new() { FromSnapshot = new() { Name = "daily", NewRevision = named } });

        await _world.StepUntilAsync(() => _world.Api.All<V1Pod>().Count > 0);

        V1Container restore = _world.Api.All<V1Pod>()[0].Spec.InitContainers![0];
        Assert.InRange(SimulatedRestores.RevisionAfter(restore, saved), min, max);
    }

    public void Dispose() => _world.Dispose();

    private static DateTimeOffset Month(int year, int month) => new(year, month, 1, 0, 0, 0, TimeSpan.Zero);

    private string? Summary(string name) => _world.Restores[name].Status.Plan!.Summary;

    private void AddSnapshot(long revision, int daysOld)
    {
        Disasters.AddSnapshot(_world);
        _world.Api.Change<V1KvSnapshot>("daily", snapshot => (snapshot.Status.Revision, snapshot.Status.StartedAt) =
            (revision, _world.Clock.GetUtcNow().UtcDateTime.AddDays(-daysOld)));
    }

    private async Task StartAsync(long revision, long saved = SimulatedRestores.SourceRevision, int daysOld = 0)
    {
        AddSnapshot(saved, daysOld);
        _world.Members.Revision = revision;
        await _world.SettleAsync();
    }

    private Task AskAsync(string name, long newRevision, RestorePhase expected)
    {
        _world.Restores.Ask(name, SimulatedRestores.Daily);
        _world.Api.Change<V1KvRestore>(name, restore => restore.Spec.NewRevision = newRevision);
        return _world.Restores.UntilAsync(name, expected);
    }

    private async Task RestoreAsync(string name, RestoreOrigin from)
    {
        _world.Restores.Ask(name, from);
        await _world.Restores.UntilAsync(name, AwaitingConfirmation);
        _world.Restores.Confirm(name);
        await _world.Restores.UntilAsync(name, Done);
        await _world.SettleAsync();
    }

    private Task StopAsync(params string[] members)
    {
        foreach (string member in members)
            _world.Kubelet.Problems[member] = PodProblem.NotStarting;
        return _world.RunAsync(minutes: 2);
    }
}
