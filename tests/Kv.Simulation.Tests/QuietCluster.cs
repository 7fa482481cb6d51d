using Etcdserverpb;
using Kv.Files.Log;
using Kv.Raft;
using Kv.Replication;
using Kv.Simulation.Tests.Clients;
using Kv.Simulation.Tests.Hosts;
using Kv.Simulation.Tests.World;
using Kv.Store;
using Cluster = Kv.Simulation.Tests.Hosts.Cluster;

namespace Kv.Simulation.Tests;

/// <summary>A simulated cluster with a real node's timing, a leader, and no clients or faults. A test adds its own.
/// </summary>
internal sealed class QuietCluster : IDisposable
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);

    private long _lease = 1000;

    public QuietCluster(int members = 3, int seed = 1, ulong checkpointEntries = 10_000)
    {
        World = new SimulatedWorld(seed);
        var options = new HostOptions(
            new LogOptions(SegmentBytes: 64 * 1024),
            new CheckpointOptions(EntriesMax: checkpointEntries, SegmentsMax: 2, SnapFilesMax: 2),
            new ReplicaOptions(Tick, RequestTicksMax: 70, ReadRetryTicks: 5, CatchUpEntries: 100),
            new RaftOptions { Id = NodeId.None, Random = World.Random });
        Cluster = new Cluster(World, options, TimeSpan.FromMilliseconds(0.3), members);
        var membership = new MembershipClient(World, Cluster, new ClientLink(World, Cluster)) { IsStopped = true };
        Convergence = new ConvergenceCheck(World, Cluster, membership);
        Convergence.Reach();
    }

    public SimulatedWorld World { get; }

    public Cluster Cluster { get; }

    public ConvergenceCheck Convergence { get; }

    public MemberProcess Leader =>
        Cluster.Running.Where(static process => process.View.IsLeader).MaxBy(static process => process.View.Term)!;

    public MemberProcess[] Followers => [.. Cluster.Running.Where(static process => !process.View.IsLeader)];

    /// <summary>Writes through a member. The write changes the page file, but not the revision.</summary>
    public void Write(MemberProcess through, Action<KvError>? done = null)
    {
        var request = new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = ++_lease, TTL = 10_000 } };
        through.Do(() => through.Edge.Serve(request, (error, _) => done?.Invoke(error)));
    }

    /// <summary>Writes through a member five times a second.</summary>
    public void WriteFor(int seconds, MemberProcess through, Action<KvError>? done = null)
    {
        for (int write = 0; write < 5 * seconds; write++)
        {
            Write(through, done);
            World.RunFor(2 * Tick);
        }
    }

    public void Require(Func<bool> isSo, int seconds) =>
        Assert.True(
            World.RunUntil(isSo, Tick, TimeSpan.FromSeconds(seconds)), string.Join('\n', World.Trace.Last(60)));

    public void Dispose() => Cluster.Dispose();
}
