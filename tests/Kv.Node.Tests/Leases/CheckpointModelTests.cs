using Kv.Store.Leases;
using Kv.Testing;

namespace Kv.Node.Tests.Leases;

/// <summary>Runs the leader's passes twice a second, and applies their checkpoints.</summary>
public sealed class CheckpointModelTests : IDisposable
{
    private static readonly TimeSpan Pass = TimeSpan.FromMilliseconds(500);

    private readonly BackendOnDisk _disk = new();
    private readonly ManualTime _time = new();
    private readonly LeaseStore _leases;
    private readonly LeaseExpiryTracker _tracker;
    private ulong _term;
    private int _rows;

    public CheckpointModelTests()
    {
        _leases = new LeaseStore(_disk.Backend, ttlMin: 2);
        _tracker = new LeaseExpiryTracker(_leases, _time, new LeaseExpiryOptions());
        Elect();
    }

    [Theory]
    [InlineData(20, 7, false)]
    [InlineData(20, 7, true)]
    [InlineData(60, 5, true)]
    [InlineData(3600, 60, false)]
    public void An_abandoned_lease_ends_although_the_leader_keeps_changing(int ttl, int termSeconds, bool wasRenewed)
    {
        _leases.Grant(1, ttl, out _);
        if (wasRenewed)
            Renew(1);
        for (int pass = 1; RunPass() == 0; pass++)
        {
            Assert.True(_time.Elapsed.TotalSeconds < (2.5 * ttl) + termSeconds, "The lease did not end.");
            if (pass % (2 * termSeconds) == 0)
                Elect();
        }

        Assert.True(_time.Elapsed.TotalSeconds >= ttl);
    }

    [Theory]
    [InlineData(5, 2)]
    [InlineData(20, 7)]
    [InlineData(60, 50)]
    [InlineData(1800, 600)]
    public void A_lease_that_is_renewed_regularly_causes_no_entries(int ttl, int seconds)
    {
        _leases.Grant(1, ttl, out _);
        for (int round = 0; round < 10; round++)
        {
            Renew(1);

            // The first gap shows the leader how often the lease is renewed.
            if (round == 1 && 2 * seconds > ttl)
                _rows = 0;
            for (int pass = 0; pass < 2 * seconds; pass++)
                Assert.Equal(0, RunPass());
        }

        Assert.Equal(0, _rows);
    }

    [Fact]
    public void A_leader_change_costs_few_entries_for_many_leases_in_use()
    {
        const int Leases = 3000;
        for (int id = 1; id <= Leases; id++)
            _leases.Grant(id, 60, out _);
        Elect();
        for (int pass = 0; pass < 40; pass++)
            RunPass();

        int cleared = Enumerable.Range(1, Leases).Count(id => _tracker.Renew(id, _term, out _) != LeaseRenewal.Renewed);
        Assert.InRange(cleared, 1, 256);
    }

    [Theory]
    [InlineData(1000, false)]
    [InlineData(20, false)]
    [InlineData(20, true)]
    public void A_wait_is_neither_shortened_nor_repeated_by_elections(int termSeconds, bool skipsTerms)
    {
        const int Wait = 300;
        GrantWaiting(ttl: 15, Wait);
        for (int pass = 1; RunPass() == 0; pass++)
        {
            Assert.True(_time.Elapsed.TotalSeconds < 2.5 * Wait, "The lease did not end.");
            if (pass % (2 * termSeconds) != 0)
                continue;
            Elect();
            if (skipsTerms)
                Elect();
        }

        Assert.True(_time.Elapsed.TotalSeconds >= Wait);
        Assert.InRange(_rows, 1, Wait / 2);
    }

    [Fact]
    public void The_first_renewal_ends_a_wait()
    {
        GrantWaiting(ttl: 15, wait: 300);
        for (int pass = 0; pass < 100; pass++)
            Assert.Equal(0, RunPass());
        TimeSpan renewed = _time.Elapsed;

        Renew(1);

        while (RunPass() == 0)
            Assert.True((_time.Elapsed - renewed).TotalSeconds < 15, "The lease still waits.");
        Assert.Equal(15, (_time.Elapsed - renewed).TotalSeconds);
    }

    public void Dispose() => _disk.Dispose();

    private void Elect()
    {
        _term++;
        _disk.Backend.SetConsistentIndex(_term, _term);
        _tracker.Promote(_term, TimeSpan.FromSeconds(1));
    }

    private void GrantWaiting(long ttl, long wait)
    {
        _leases.Grant(1, ttl, out _);
        _leases.Checkpoint(1, wait);
        Elect();
    }

    private void Renew(long id)
    {
        if (_tracker.Renew(id, _term, out _) == LeaseRenewal.Renewed)
            return;
        _rows++;
        _leases.Checkpoint(id, 0);
        Assert.Equal(LeaseRenewal.Renewed, _tracker.Renew(id, _term, out _));
    }

    // Returns the number of expired leases.
    private int RunPass()
    {
        _time.Advance(Pass);
        (List<long> expired, List<LeaseCheckpoint> due) = ([], []);
        _tracker.TakeExpired(expired);
        _tracker.TakeCheckpoints(due);
        due.ForEach(one => _leases.Checkpoint(one.Id, one.Encoded));
        _tracker.OnCheckpointsApplied();
        _rows += due.Count;
        return expired.Count;
    }
}
