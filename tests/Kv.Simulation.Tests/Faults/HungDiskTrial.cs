using Etcdserverpb;
using Kv.Simulation.Tests.Hosts;
using Kv.Simulation.Tests.World;
using Kv.Store;
using Cluster = Kv.Simulation.Tests.Hosts.Cluster;

namespace Kv.Simulation.Tests.Faults;

/// <summary>Hangs the disk of the leader of an otherwise healthy cluster. Another member must lead within 10 s. Leases
/// that are granted during the hang must be renewed and must expire, and the stalled member must not lead again.
/// </summary>
internal sealed class HungDiskTrial(SimulatedWorld world, Cluster cluster)
{
    // The clients' leases have much larger IDs.
    private const long ShortLease = 1;
    private const long LongLease = 2;
    private const long ShortSeconds = 3;
    private const long LongSeconds = 600;

    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(10);

    // Covers the extension that a new leader gives each lease, and the interval at which it looks for expired ones.
    private static readonly TimeSpan ExpirySlack = TimeSpan.FromSeconds(3);

    private MemberProcess? Leader => cluster.Running
        .Where(static process => process.View.IsLeader && process.View.SettledTerm != 0)
        .MaxBy(static process => process.View.Term);

    public void Run(HostFiles files, TimeSpan delay)
    {
        Require(() => Leader is not null, 3 * WaitTimeout, "no leader was elected");
        MemberProcess stalled = Leader!;
        MemberProcess healthy = cluster.Running.First(process => process != stalled);
        world.Trace.Note(world.Now, stalled.Host.Id, TraceKind.Fault, more: $"hung disk: {files}");
        stalled.Host.Delay(files, delay);
        Grant(healthy, ShortLease, ShortSeconds);
        Grant(healthy, LongLease, LongSeconds);

        Require(() => Leader is { } leader && leader != stalled, WaitTimeout, "no other member took the lead");

        // The short lease was requested first, and may have expired already.
        Require(() => healthy.Member.Store.Leases.Exists(LongLease), Look * 5, "a lease was not granted");
        Require(
            () => !healthy.Member.Store.Leases.Exists(ShortLease),
            TimeSpan.FromSeconds(ShortSeconds) + ExpirySlack,
            "a lease did not expire");
        RequireRenewal();
        if (delay == TimeSpan.MaxValue)
            RequireNoReturn(stalled);
        stalled.Host.Delay(files, TimeSpan.Zero);
    }

    // A snapshot holds no responses. If the grant reaches the member in one, it takes effect but times out, as in etcd.
    private static void Grant(MemberProcess process, long lease, long seconds)
    {
        int snapshots = process.SnapshotsReceived;
        process.Do(() => process.Edge.Serve(
            new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = lease, TTL = seconds } },
            (error, _) =>
            {
                bool isInSnapshot = error == KvError.TimeoutDueToLeaderFailure && process.SnapshotsReceived > snapshots;
                if (error != KvError.None && !isInSnapshot)
                    throw new SimulationFailedException($"with a hung disk on the leader, a grant failed: {error}");
            }));
    }

    private void RequireRenewal()
    {
        long? ttl = null;
        Require(
            () =>
            {
                if (Leader is { } leader)
                    leader.Do(() => leader.Edge.KeepAlive(LongLease, renewed => ttl ??= renewed));
                return ttl == LongSeconds;
            },
            WaitTimeout,
            "a lease was not renewed");
    }

    private void RequireNoReturn(MemberProcess stalled)
    {
        if (Leader is { } leader)
            leader.Do(() => leader.Edge.MoveLeader(stalled.Host.Id));
        if (world.RunUntil(() => stalled.View.IsLeader, Look, ExpirySlack))
            throw new SimulationFailedException($"member {stalled.Host.Id} leads again while its disk hangs");
    }

    private void Require(Func<bool> isSo, TimeSpan timeout, string failure)
    {
        if (!world.RunUntil(isSo, Look, timeout))
            throw new SimulationFailedException($"in a trial of a hung disk, {failure} within {timeout}");
    }
}
