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
        var expiry = new LeaseExpiry(
            tracker,
            member.Store.Auth,
            new LeadershipVerifier(member.Inbox, new LeadershipProof(member.View, time, Second)),
            new RequestProposer(
                new Proposer(member.Inbox, new RequestIds(1, time.GetUtcNow()), member.View, 1000),
                new ProposalObserver(metrics.Server.Proposals, metrics.Requests)),
            time,
            Second,
            new NodeDiagnostics(metrics, new RecordingLogger()));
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
}
