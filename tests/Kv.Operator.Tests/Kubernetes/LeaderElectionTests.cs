using Kv.Kubernetes.Client;
using Kv.Kubernetes.LeaderElection;
using Kv.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Operator.Tests.Kubernetes;

[Quick]
public sealed class LeaderElectionTests : IAsyncLifetime
{
    private static readonly TimeSpan Deadline = ElectionFixture.Deadline;

    private ElectionFixture _fixture = null!;

    private ManualTime Time => _fixture.Time;

    private LeaseServer Leases => _fixture.Leases;

    public async ValueTask InitializeAsync() => _fixture = await ElectionFixture.StartAsync();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task The_first_candidate_acquires_and_renews_the_lease()
    {
        var elector = Elector("a");
        await elector.AcquireAsync(_fixture.CancellationToken).WaitAsync(Deadline);
        var acquired = Leases.Spec!;
        var holding = elector.HoldAsync(_fixture.CancellationToken);
        await TurnAsync(2);
        await TurnAsync(3);

        Assert.True(elector.IsLeader);
        Assert.Equal(("a", 15), ((string?)acquired["holderIdentity"], (int?)acquired["leaseDurationSeconds"]));
        Assert.Matches(@"\.\d{6}Z$", (string?)acquired["acquireTime"]);
        var renewed = Leases.Spec!;
        Assert.Equal((string?)acquired["acquireTime"], (string?)renewed["acquireTime"]);
        Assert.NotEqual((string?)acquired["renewTime"], (string?)renewed["renewTime"]);
        Assert.Equal(0, (int?)renewed["leaseTransitions"]);
        string text = _fixture.Metrics.Exporter.Write();
        Assert.Contains("leader_election_master_status{name=\"kv\"} 1\n", text, StringComparison.Ordinal);
        Assert.False(holding.IsCompleted);
    }

    [Fact]
    public async Task A_standby_takes_over_after_the_lease_duration_by_its_own_clock()
    {
        await Elector("a").AcquireAsync(_fixture.CancellationToken).WaitAsync(Deadline);
        var b = Elector("b", new ManualTimeAhead(Time)); // its wall clock is a day ahead

        var acquiring = b.AcquireAsync(_fixture.CancellationToken);
        for (int turn = 0; turn < 5; turn++)
        {
            await WaitForPauseAsync();
            Time.Advance(TimeSpan.FromSeconds(2.5));
        }

        await WaitForPauseAsync(); // after 12.5 s, the last attempt still failed
        Time.Advance(TimeSpan.FromSeconds(2.5));
        await Task.WhenAny(acquiring, WaitForPauseAsync());
        Time.Advance(TimeSpan.FromSeconds(2.5));
        await acquiring.WaitAsync(Deadline);

        Assert.Equal(("b", 1), ((string?)Leases.Spec!["holderIdentity"], (int?)Leases.Spec!["leaseTransitions"]));
    }

    [Fact]
    public async Task A_leader_detects_a_lost_lease_at_its_next_renewal()
    {
        var a = Elector("a");
        await a.AcquireAsync(_fixture.CancellationToken).WaitAsync(Deadline);
        var holding = a.HoldAsync(_fixture.CancellationToken);
        await WaitForPauseAsync();
        Leases.Seize("b");

        Time.Advance(TimeSpan.FromSeconds(2.5));

        var lost = await Assert.ThrowsAsync<LeadershipLostException>(() => holding.WaitAsync(Deadline));
        Assert.Contains("n/kv", lost.Message, StringComparison.Ordinal);
        Assert.False(a.IsLeader);
    }

    [Fact]
    public async Task A_leader_that_cannot_renew_gives_up_before_the_others_may_take_over()
    {
        var a = Elector("a");
        await a.AcquireAsync(_fixture.CancellationToken).WaitAsync(Deadline);
        var holding = a.HoldAsync(_fixture.CancellationToken);
        long start = Time.GetTimestamp();
        Leases.IsDown = true;

        for (int turn = 0; turn < 60 && !holding.IsCompleted; turn++)
            await PassAsync(holding, TimeSpan.FromSeconds(0.5));

        await Assert.ThrowsAsync<LeadershipLostException>(() => holding.WaitAsync(Deadline));
        Assert.InRange(Time.GetElapsedTime(start), TimeSpan.FromSeconds(9), TimeSpan.FromSeconds(14.9));
    }

    /// <summary>Other candidates can see the Lease as soon as it is written, even if the response is delayed.
    /// </summary>
    [Fact]
    public async Task The_lease_duration_starts_when_the_request_is_sent()
    {
        var answered = new TaskCompletionSource();
        Leases.MayAnswer = answered.Task;
        var a = Elector("a");
        var acquiring = a.AcquireAsync(_fixture.CancellationToken);
        await Soon.IsTrueAsync(() => Leases.Writes == 1);
        Time.Advance(TimeSpan.FromSeconds(4));
        answered.SetResult();
        await acquiring.WaitAsync(Deadline);
        Assert.True(a.IsLeader);

        Time.Advance(TimeSpan.FromSeconds(12));

        Assert.False(a.IsLeader);
    }

    [Fact]
    public async Task A_standby_retries_after_a_request_times_out()
    {
        Leases.IsDown = true;
        var acquiring = Elector("a").AcquireAsync(_fixture.CancellationToken);
        await _fixture.Server.RequestAsync("GET /apis/coordination.k8s.io/v1/namespaces/n/leases/kv");

        Time.Advance(TimeSpan.FromSeconds(5));
        await WaitForPauseAsync();
        Leases.IsDown = false;
        Time.Advance(TimeSpan.FromSeconds(2.5));

        await acquiring.WaitAsync(Deadline);
    }

    [Fact]
    public async Task The_stall_timer_starts_only_with_the_election()
    {
        var a = Elector("a");
        Time.Advance(TimeSpan.FromMinutes(5));
        Assert.Equal(TimeSpan.Zero, a.SinceAttempt);

        await a.AcquireAsync(_fixture.CancellationToken).WaitAsync(Deadline);
        Time.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal(TimeSpan.FromMinutes(1), a.SinceAttempt);
    }

    [Fact]
    public async Task A_released_lease_is_taken_at_once()
    {
        var a = Elector("a");
        await a.AcquireAsync(_fixture.CancellationToken).WaitAsync(Deadline);
        await a.ReleaseAsync(default);
        Assert.Equal(("", 1), ((string?)Leases.Spec!["holderIdentity"], (int?)Leases.Spec!["leaseDurationSeconds"]));
        Assert.False(a.IsLeader);

        await Elector("b").AcquireAsync(_fixture.CancellationToken).WaitAsync(Deadline);

        var taken = Leases.Spec!;
        Assert.Equal(("b", 15), ((string?)taken["holderIdentity"], (int?)taken["leaseDurationSeconds"]));
    }

    [Fact]
    public async Task A_lease_that_another_candidate_has_taken_is_not_released()
    {
        var a = Elector("a");
        await a.AcquireAsync(_fixture.CancellationToken).WaitAsync(Deadline);
        Leases.Seize("b");

        await a.ReleaseAsync(default);

        Assert.Equal(("b", 15), ((string?)Leases.Spec!["holderIdentity"], (int?)Leases.Spec!["leaseDurationSeconds"]));
    }

    [Fact]
    public async Task A_standby_creates_a_deleted_lease_only_once_it_would_have_expired()
    {
        await Elector("a").AcquireAsync(_fixture.CancellationToken).WaitAsync(Deadline);
        var acquiring = Elector("b").AcquireAsync(_fixture.CancellationToken);
        await WaitForPauseAsync();
        Leases.Delete();

        Time.Advance(TimeSpan.FromSeconds(2.5));
        await Task.WhenAny(acquiring, WaitForPauseAsync());
        Assert.Null(Leases.Spec);

        Time.Advance(TimeSpan.FromSeconds(12.5));
        await acquiring.WaitAsync(Deadline);
        Assert.Equal("b", (string?)Leases.Spec?["holderIdentity"]);
    }

    [Fact]
    public async Task Exactly_one_concurrent_candidate_becomes_leader()
    {
        var acquiring = Enumerable.Range(0, 8)
            .Select(each => Elector($"e{each}").AcquireAsync(_fixture.CancellationToken)).ToList();

        await Task.WhenAny(acquiring).WaitAsync(Deadline);
        await Soon.IsTrueAsync(() => // every candidate has tried once
            _fixture.Server.Requests.Count(each => each.Route.StartsWith("GET", StringComparison.Ordinal)) >= 8);

        Assert.Equal(1, acquiring.Count(each => each.IsCompleted));
        Assert.Equal((1, 0), (Leases.Writes, (int?)Leases.Spec?["leaseTransitions"]));
    }

    private LeaderElector Elector(string identity, TimeProvider? time = null) => new(
        _fixture.Client,
        new LeaderElectionConfig { LeaseNamespace = "n", LeaseName = "kv", Identity = identity },
        _fixture.Metrics,
        NullLogger.Instance,
        time ?? Time,
        new Jitter(new Random(1)));

    /// <summary>Advances the clock and waits until the Lease has been written this many times.</summary>
    private async Task TurnAsync(int writes)
    {
        await WaitForPauseAsync();
        Time.Advance(TimeSpan.FromSeconds(2.5));
        await Soon.IsTrueAsync(() => Leases.Writes >= writes);
    }

    private Task<TimeSpan> WaitForPauseAsync() =>
        Time.WaitForTimerAsync(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2.5));

    /// <summary>Advances the clock once the task is waiting on a timer or has completed.</summary>
    private async Task PassAsync(Task ending, TimeSpan time)
    {
        await Task.WhenAny(
            ending, Time.WaitForTimerAsync(TimeSpan.Zero, TimeSpan.FromSeconds(6))).WaitAsync(Deadline);
        Time.Advance(time);
    }

    /// <summary>The same clock with its wall time one day ahead.</summary>
    private sealed class ManualTimeAhead(ManualTime time) : TimeProvider
    {
        public override long TimestampFrequency => time.TimestampFrequency;

        public override long GetTimestamp() => time.GetTimestamp();

        public override DateTimeOffset GetUtcNow() => time.GetUtcNow().AddDays(1);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.CreateTimer(callback, state, dueTime, period);
    }
}
