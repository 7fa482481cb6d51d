using System.Diagnostics;
using Etcdserverpb;
using Kv.Node.Tests.Logging;
using Kv.Node.Tests.Replication;
using Kv.Replication;
using Kv.Server.Consensus;
using Kv.Server.Leaders;
using Kv.Server.Leases;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Store.Leases;
using Kv.Testing;

namespace Kv.Node.Tests.Maintenance;

public sealed class LeaseExpiryTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public async Task A_mass_expiry_does_not_wait_for_the_clock_between_passes()
    {
        const int Leases = 5000;
        using var disk = new SimulatedDisk(new Random(1));
        using var member = SteppedMember.Start(disk, MemberSetup.Lone with { SnapshotEntries = 1_000_000 });
        for (int id = 1; id <= Leases; id++)
        {
            _ = member.Begin(new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = id, TTL = 1 } });
            if (id % 500 == 0)
                member.RunUntilIdle();
        }

        var time = new ManualTime();
        using var metrics = new NodeMetrics(() => []);
        var tracker = new LeaseExpiryTracker(member.Store.Leases, time, new LeaseExpiryOptions());
        LeaseExpiry expiry = Create(member, tracker, time, metrics);
        expiry.SyncLeadership();
        time.Advance(3 * Second);

        using var stop = new CancellationTokenSource();
        Task running = expiry.RunAsync(stop.Token);
        var watch = Stopwatch.StartNew();
        bool hasBegun = false;
        while (tracker.IdsByRemainingTime().Length > 0)
        {
            Assert.True(watch.Elapsed < Eventually.Deadline, "Some leases were not revoked.");
            hasBegun |= member.Step();
            if (!hasBegun)
                time.Advance(Second / 10);
            await Task.Yield();
        }

        await stop.CancelAsync();
        await running;
    }

    [Fact]
    public void Time_under_a_seal_expires_no_lease()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using var member = SteppedMember.Start(disk, MemberSetup.Lone);
        var time = new ManualTime();
        using var metrics = new NodeMetrics(() => []);
        var tracker = new LeaseExpiryTracker(member.Store.Leases, time, new LeaseExpiryOptions());
        LeaseExpiry expiry = Create(member, tracker, time, metrics);

        Assert.Empty(ExpiredAfter(new() { LeaseGrant = new() { ID = 1, TTL = 10 } }, seconds: 1));
        Assert.Empty(ExpiredAfter(new() { Alarm = Seals.Request("0123abcd", isSealed: true) }, seconds: 60));
        Assert.Empty(ExpiredAfter(new() { Alarm = Seals.Request("0123abcd", isSealed: false) }, seconds: 5));
        Assert.Single(ExpiredAfter(new() { Alarm = new() }, seconds: 10));

        List<long> ExpiredAfter(InternalRaftRequest request, int seconds)
        {
            _ = member.Begin(request);
            member.RunUntilIdle();
            expiry.SyncLeadership();
            time.Advance(seconds * Second);
            List<long> expired = [];
            tracker.TakeExpired(expired);
            return expired;
        }
    }

    private static LeaseExpiry Create(
        SteppedMember member, LeaseExpiryTracker tracker, ManualTime time, NodeMetrics metrics) => new(
            tracker,
            member.Store.Auth,
            new LeadershipVerifier(member.Inbox, new LeadershipProof(member.View, time, Second)),
            new RequestProposer(
                new Proposer(member.Inbox, new RequestIds(1, time.GetUtcNow()), member.View, 1000),
                new ProposalObserver(metrics.Server.Proposals, metrics.Requests),
                member.Store.Alarms),
            time,
            Second,
            new NodeDiagnostics(metrics, new RecordingLogger()));
}
