using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Raft;
using Kv.Replication;
using Kv.Simulation.Tests.Clients;
using Kv.Simulation.Tests.Faults;
using Kv.Simulation.Tests.Hosts;
using Kv.Simulation.Tests.World;
using Kv.Store;
using Kv.Testing;
using Kv.Testing.Linearizability;
using Kv.Testing.Members;

namespace Kv.Simulation.Tests;

/// <summary>One run in which the files rot, among restarts, partitions, compactions and changes of members. In the
/// end, every member must have the keys of a store that only applied the log.</summary>
internal sealed class RotTrial : IDisposable
{
    private const int Keys = 40;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan WritePause = TimeSpan.FromMilliseconds(40);
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(120);

    private static readonly FaultKind[] Kinds =
    [
        FaultKind.Crash, FaultKind.Kill, FaultKind.CrashAtDisk, FaultKind.MassCrash, FaultKind.Isolation,
        FaultKind.Partition, FaultKind.FailedSync, FaultKind.CrashAtCheckpoint,
    ];

    private readonly SimulatedWorld _world;
    private readonly CheckDriver _repairs;
    private readonly Cluster _cluster;
    private readonly ClientLink _link;
    private readonly Rot _rot;
    private readonly List<Entry> _log = [];
    private readonly bool _changesMembers;
    private bool _isStopped;
    private int _requests;

    private RotTrial(int seed)
    {
        _world = new SimulatedWorld(seed);
        Random random = _world.Random;
        _repairs = new CheckDriver(_world);
        var options = new HostOptions(
            new LogOptions(SegmentBytes: random.Next(4, 32) * 1024),
            new CheckpointOptions((ulong)random.Next(10, 200), SegmentsMax: random.Next(1, 4), SnapFilesMax: 2),
            new ReplicaOptions(Tick, RequestTicksMax: 70, ReadRetryTicks: 5, (ulong)random.Next(1, 50)),
            new RaftOptions { Id = NodeId.None, Random = random })
        {
            Repairs = _repairs,
            RefusesWhenEnded = true,
        };
        int founders = random.Next(4) == 0 ? 5 : 3;
        _repairs.Cluster = _cluster = new Cluster(_world, options, TimeSpan.FromMilliseconds(0.3), founders);
        _cluster.Rules.Committed = _log.Add;
        _link = new ClientLink(_world, _cluster);
        _changesMembers = _world.Chance(0.5);

        // A cluster that changes may shrink to three voters.
        _rot = new Rot(_world, _cluster, hostsMax: _changesMembers ? 1 : founders / 2);
    }

    /// <exception cref="SimulationFailedException">The run failed.</exception>
    public static SimulationReport Run(int seed, bool hasDamage, int traceLines = 60)
    {
        using var trial = new RotTrial(seed);
        try
        {
            return trial.Run(hasDamage);
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            throw new SimulationFailedException(
                string.Join('\n', trial._world.Trace.Last(traceLines))
                + $"\nseed {seed}: {(fault is SimulationFailedException ? fault.Message : fault)}\n"
                + "again: dotnet run -c Release --project tests/Kv.Simulation.Tests -- "
                + $"--seed {seed} --rot {(hasDamage ? 1 : 0)} --trace 4000");
        }
    }

    public void Dispose() => _cluster.Dispose();

    private SimulationReport Run(bool hasDamage)
    {
        FaultKind[] kinds = [.. Kinds.Where(_ => _world.Chance(0.3))];
        var faults = new FaultInjector(_world, _cluster, _link, kinds, TimeSpan.FromSeconds(1.5));
        var members = new MembershipClient(_world, _cluster, _link)
        {
            IsStopped = !_changesMembers,
            IsVerified = _repairs.Admits,
        };
        var compactions = new CompactionClient(
            _world, _cluster, _link, new WatchedRevisions(new History()), TimeSpan.FromSeconds(3));
        var workload = new Workload(_world, 1, Keys);
        _world.RunUntil(() => _cluster.Running.Any(static process => process.View.IsLeader), Tick, WaitTimeout);
        Repeat(WritePause, () => Send(workload));
        if (hasDamage)
            Repeat(TimeSpan.FromMilliseconds(_world.Random.Next(200, 1500)), _rot.Strike);
        _world.RunFor(Duration);

        faults.Stop();
        _isStopped = compactions.IsStopped = members.IsStopped = true;
        _world.RunFor(_changesMembers ? ChangeTimeout : TimeSpan.Zero);
        var convergence = new ConvergenceCheck(_world, _cluster, members) { Quiet = TimeSpan.FromSeconds(1) };
        Settle(convergence);
        if (hasDamage && !_changesMembers && _world.Chance(0.3))
            Diverge(convergence);
        return new SimulationReport(
            _world.Seed, _world.Trace.Hash, _world.Now, _world.EventCount, _requests, _log.Count,
            _cluster.Running[0].Member.Store.Kv.CurrentRevision, _cluster.Rules.LedTerms, faults.Count + _rot.Count,
            _cluster.Network.SnapshotsSent, members.Changes)
        {
            Repairs = _repairs.Count,
        };
    }

    private void Repeat(TimeSpan pause, Action work) => _world.After(_world.Between(TimeSpan.Zero, 2 * pause), () =>
    {
        if (_isStopped)
            return;
        work();
        Repeat(pause, work);
    });

    // The answers are not checked, because a member can serve damage until it has found it.
    private void Send(Workload workload)
    {
        _requests++;
        Request request = workload.Next(out bool isSerializable);
        _link.Call<Outcome>(
            (process, reply) => process.Edge.Serve(request, isSerializable, reply), _ => { }, () => { }, () => { });
    }

    private void Settle(ConvergenceCheck convergence)
    {
        convergence.Reach();
        if (!_world.RunUntil(_repairs.AwaitPasses(), Tick, WaitTimeout))
            throw new SimulationFailedException("the members do not finish their scrubs");

        // Some damage, such as to a meta page, shows only at a start.
        if (_cluster.Hosts.Where(static host => host.IsRotten).ToList() is { Count: > 0 } rotten)
        {
            rotten.ForEach(static host => host.Crash());
            convergence.Reach();
        }

        convergence.RequireEqual();
        _cluster.Running[0].Member.Store.Kv.HashKv(0, out KeyValueHash found);
        if (HashOfLog() is var expected && found != expected)
            throw new SimulationFailedException($"all members have {found}, but the log gives {expected}");
    }

    // Neither a checksum nor the hash of the keys shows a lease or a role that only one member has.
    private void Diverge(ConvergenceCheck convergence)
    {
        if (!_world.RunUntil(() => _cluster.Hosts.All(static host => !host.Marks.IsCopy), Tick, WaitTimeout))
            throw new SimulationFailedException("a copy is never confirmed");
        convergence.Reach();
        MemberProcess odd = _world.Pick(_cluster.Running);
        StoreParts store = odd.Member.Store;
        odd.Host.IsRotten = true;
        _ = _world.Chance(0.5) ? store.Auth.AddRole("odd") : store.Leases.Grant(id: 7, ttl: 1_000_000, out _);
        odd.Member.States.Record();
        if (!_world.RunUntil(() => odd.HasEnded, Tick, WaitTimeout))
            throw new SimulationFailedException($"member {odd.Host.Id} differs, and is not found");
        Settle(convergence);
    }

    private KeyValueHash HashOfLog()
    {
        using var disk = new SimulatedDisk(new Random(1));
        var pages = new PageFileOptions { GrowBytes = 1 << 16, ReservedBytes = 1 << 26 };
        disk.CreateDirectory("/log");
        using var backend = Backend.Open(disk, "/log/db", new() { CommitLane = new InlineLane(), Pages = pages });
        StoreParts store = TestStoreFactory.Open(backend, new InlineLane(), new NoTokens(), ttlMin: 1);
        var applier = new Applier(store, MemberPlan.ClusterId, memberId: 1);
        foreach (Entry entry in _log.Where(static entry => entry.Type == EntryType.Normal))
        {
            applier.Apply(entry.Index, entry.Term, entry.Data.Span, reply: null);
            backend.SetConsistentIndex(entry.Index, entry.Term);
        }

        store.Kv.HashKv(0, out KeyValueHash hash);
        return hash;
    }
}
