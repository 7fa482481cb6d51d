using Kv.Store;
using Kv.Store.Leases;
using Kv.Testing;

namespace Kv.Node.Tests.Leases;

public sealed class LeaseModelTests
{
    private const ulong Term = 1;
    private const int IdsMax = 30;
    private static readonly TimeSpan Retry = TimeSpan.FromSeconds(7);

    /// <summary>Compares the lease clock with a naive list. An expired lease must be reported by the first pass with
    /// spare capacity, never early. It is reported again only if its revocation is overdue.</summary>
    [Theory]
    [Seeds(20)]
    public void Lease_expiry_matches_a_naive_model(int seed)
    {
        using var disk = new BackendOnDisk();
        var random = new Random(seed);
        var time = new ManualTime();
        var leases = new LeaseStore(disk.Backend, ttlMin: 2);
        var expiryTracker = new LeaseExpiryTracker(leases, time, new LeaseExpiryOptions { RevokeRetry = Retry });
        var model = new Dictionary<long, Modelled>();
        expiryTracker.Promote(Term, TimeSpan.Zero);
        for (int step = 0; step < 500; step++)
        {
            long id = random.Next(1, IdsMax);
            switch (random.Next(5))
            {
                case 0:
                    long expected = random.Next(20);
                    KvError error = leases.Grant(id, expected, out long ttl);
                    Assert.Equal(model.ContainsKey(id) ? KvError.LeaseExists : KvError.None, error);
                    model.TryAdd(id, new Modelled(ttl, time.Elapsed + TimeSpan.FromSeconds(ttl)));
                    break;
                case 1:
                    CheckRenewal(expiryTracker.Renew(id, Term, out _), model.GetValueOrDefault(id), time.Elapsed);
                    break;
                case 2:
                    Assert.Equal(model.Remove(id) ? KvError.None : KvError.LeaseNotFound, leases.Remove(id));
                    break;
                case 3:
                    time.Advance(TimeSpan.FromSeconds(random.Next(4)));
                    break;
                default:
                    CheckPass(expiryTracker, model, time.Elapsed);
                    break;
            }
        }
    }

    /// <summary>Some threads renew leases while another collects expired ones. After a successful renewal, a lease must
    /// not expire before its TTL.</summary>
    [Fact]
    public async Task A_lease_is_either_renewed_or_expired_in_a_race()
    {
        const long Leases = 200;
        const int Rounds = 3000;
        using var disk = new BackendOnDisk();
        var time = new ManualTime();
        var leases = new LeaseStore(disk.Backend, ttlMin: 1);
        var expiryTracker = new LeaseExpiryTracker(leases, time, new LeaseExpiryOptions());
        expiryTracker.Promote(Term, TimeSpan.Zero);
        for (long id = 1; id <= Leases; id++)
            leases.Grant(id, 1, out _);

        long[] livesUntil = new long[Leases + 1];
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        using var start = new CountdownEvent(2);
        Task[] keepers =
            [.. Enumerable.Range(0, 2).Select(seed => Task.Run(() => Keep(new Random(seed)), cancellationToken))];
        var expired = new List<long>();
        start.Wait(cancellationToken);
        while (!Task.WhenAll(keepers).IsCompleted)
        {
            time.Advance(TimeSpan.FromMicroseconds(100));
            expiryTracker.TakeExpired(expired);
            long now = time.Elapsed.Ticks;
            foreach (long id in expired)
                Assert.True(Volatile.Read(ref livesUntil[id]) <= now, $"Lease {id} ended while it was alive.");
            expired.Clear();
        }

        await Task.WhenAll(keepers);
        Assert.Contains(livesUntil, until => until > 0);

        void Keep(Random random)
        {
            start.Signal();
            for (int round = 0; round < Rounds; round++)
            {
                long id = random.NextInt64(1, Leases + 1);
                long before = time.Elapsed.Ticks;
                if (expiryTracker.Renew(id, Term, out _) == LeaseRenewal.Renewed)
                    Volatile.Write(ref livesUntil[id], before + TimeSpan.TicksPerSecond);
            }
        }
    }

    [Fact]
    public void Renewing_a_lease_does_not_allocate()
    {
        using var disk = new BackendOnDisk();
        var leases = new LeaseStore(disk.Backend, ttlMin: 2);
        var expiryTracker = new LeaseExpiryTracker(leases, new ManualTime(), new LeaseExpiryOptions());
        expiryTracker.Promote(Term, TimeSpan.Zero);
        leases.Grant(1, 10, out _);
        expiryTracker.Renew(1, Term, out _);

        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int round = 0; round < 1000; round++)
            expiryTracker.Renew(1, Term, out _);
        Assert.Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);
    }

    /// <summary>Leases that are revoked long before they expire must not leak memory.</summary>
    [Fact]
    public void Revoked_leases_do_not_accumulate()
    {
        using var disk = new BackendOnDisk();
        var leases = new LeaseStore(disk.Backend, ttlMin: 2);
        var expiryTracker = new LeaseExpiryTracker(leases, new ManualTime(), new LeaseExpiryOptions());
        expiryTracker.Promote(Term, TimeSpan.Zero);
        var expired = new List<long>();
        for (long id = 1; id <= 20_000; id++)
        {
            leases.Grant(id, 1_000_000, out _);
            leases.Remove(id);
            if (id % 100 == 0)
                expiryTracker.TakeExpired(expired);
        }

        Assert.Empty(expired);
        Assert.InRange(expiryTracker.Looks, 0, 3000);
    }

    private static void CheckRenewal(LeaseRenewal renewal, Modelled? lease, TimeSpan now)
    {
        bool lives = lease is not null && lease.Ends > now;
        Assert.Equal(lives ? LeaseRenewal.Renewed : LeaseRenewal.NotFound, renewal);
        if (lives)
            lease!.Ends = now + TimeSpan.FromSeconds(lease.Ttl);
    }

    private static void CheckPass(LeaseExpiryTracker expiryTracker, Dictionary<long, Modelled> model, TimeSpan now)
    {
        var expired = new List<long>();
        expiryTracker.TakeExpired(expired);
        List<long> expected = [.. model.Where(one => IsDue(one.Value)).Select(one => one.Key)];
        Assert.Equal(expected.Order(), expired.Order());
        foreach (long id in expired)
            model[id].HandedOut = now;

        bool IsDue(Modelled lease) =>
            lease.HandedOut is { } handedOut ? now >= handedOut + Retry : lease.Ends <= now;
    }

    private sealed class Modelled(long ttl, TimeSpan ends)
    {
        public long Ttl { get; } = ttl;

        public TimeSpan Ends { get; set; } = ends;

        public TimeSpan? HandedOut { get; set; }
    }
}
