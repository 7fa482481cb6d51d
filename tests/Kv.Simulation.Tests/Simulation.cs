using Kv.Simulation.Tests.Clients;
using Kv.Simulation.Tests.Faults;
using Kv.Simulation.Tests.Hosts;
using Kv.Simulation.Tests.World;
using Kv.Testing.Linearizability;

namespace Kv.Simulation.Tests;

/// <summary>One simulation run. Members and clients run under faults for a while. Then all faults are healed, the
/// members converge, and the recorded history is checked.</summary>
internal sealed class Simulation : IDisposable
{
    // In one run out of this many, a dead process refuses connections, so its peers notice at once.
    private const int RefusingEvery = 4;

    // In one run out of this many, the log in memory is nearly always full.
    private const int FullLogEvery = 17;
    private const int FullLogBytes = 2000;

    // In one run out of this many, members keep the log for a silent voter, within limits that the run can reach.
    private const int KeptLogEvery = 19;
    private const int KeptLogBytes = 30_000;

    // In one run out of this many, the members have random leader priorities.
    private const int PrioritiesEvery = 23;

    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(120);

    private readonly SimulatedWorld _world;
    private readonly SimulationPlan _plan;
    private readonly History _history = new();
    private readonly Cluster _cluster;
    private readonly WatchedRevisions _watched;
    private readonly ClientLink _link;
    private readonly FaultInjector _faults;
    private readonly List<KvClient> _clients = [];
    private readonly List<WatchingClient> _watchers = [];
    private readonly List<Action> _stops = [];
    private readonly MembershipClient _members;

    private Simulation(int seed)
    {
        _world = new SimulatedWorld(seed);
        _plan = SimulationPlan.Draw(_world.Random).WithDeafMinority(seed).WithHungDisks(seed);
        HostOptions hosts = _plan.Hosts with
        {
            RefusesWhenEnded = seed % RefusingEvery == RefusingEvery - 1,
            History = HostHistory.Of(seed),
            Watches = SimulationPlan.DrawWatchLimits(_world.Random),
        };
        if (HasPriorities)
            hosts = hosts with { PriorityOf = id => new Random(unchecked((seed * 31) + (int)(id * id))).Next(3) };
        if (seed % FullLogEvery == 0)
            hosts = hosts with { Replica = hosts.Replica with { LogBytesMax = FullLogBytes } };
        if (seed % KeptLogEvery == 0)
        {
            hosts = hosts with
            {
                Replica = hosts.Replica with
                {
                    SilentVoterKept = TimeSpan.FromSeconds(3),
                    SlowMemberBytesMax = KeptLogBytes,
                },
            };
        }

        _cluster = new Cluster(_world, hosts, _plan.LinkDelay, _plan.Founders);
        _watched = new WatchedRevisions(_history);
        _link = new ClientLink(_world, _cluster);
        _faults = new FaultInjector(_world, _cluster, _link, _plan.FaultKinds, _plan.FaultPause);
        _members = new MembershipClient(_world, _cluster, _link)
        {
            IsStopped = !_plan.ChangesMembers,
            IsHasty = _plan.ChangesTwoAtOnce,
            HasDifferentFlags = hosts.History is not null,
            Asking = _faults.OnChangeAsked,
        };
        AddClients();
    }

    private bool HasPriorities => _world.Seed % PrioritiesEvery == PrioritiesEvery - 1 && !_plan.HangsLeader;

    /// <summary>Runs the simulation for one seed.</summary>
    /// <exception cref="SimulationFailedException">The run failed. The message has the seed, the error and the end of
    /// the trace.</exception>
    public static SimulationReport Run(
        int seed, int traceLines = 60, Func<SimulatedWorld, Cluster, IDisposable>? addFault = null)
    {
        using var simulation = new Simulation(seed);
        using IDisposable? added = addFault?.Invoke(simulation._world, simulation._cluster);
        try
        {
            return simulation.Run();
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            throw new SimulationFailedException(
                $"seed {seed}, at {simulation._world.Now.TotalSeconds:F6} s of {simulation._plan}:\n"
                + string.Join('\n', simulation._world.Trace.Last(traceLines))
                + $"\nseed {seed}: {(fault is SimulationFailedException ? fault.Message : fault)}\n"
                + $"again: dotnet run -c Release --project tests/Kv.Simulation.Tests -- --seed {seed} --trace 4000");
        }
    }

    public void Dispose() => _cluster.Dispose();

    private void AddClients()
    {
        int number = 0;
        for (int client = 0; client < _plan.Clients; client++)
        {
            var added = new KvClient(
                _world, _link, _history, new ClientPlan(++number, _plan.ClientPause, _plan.Keys));
            _clients.Add(added);
            _stops.Add(() => added.IsStopped = true);
        }

        _watchers.Add(WatchingClient.Steady(_world, _cluster, _watched, ++number));
        for (int watcher = 1; watcher < _plan.Watchers; watcher++)
            _watchers.Add(WatchingClient.Erratic(_world, _cluster, _watched, ++number, _plan.Keys));
        if (_plan.HasLeases)
        {
            var leases = new LeaseClient(
                _world, _link, _history, new ClientPlan(++number, _plan.ClientPause, _plan.Keys))
            {
                Promises = _cluster.Rules.Leases,
            };
            _stops.Add(() => leases.IsStopped = true);
        }

        if (_plan.Compacts)
        {
            var compactions = new CompactionClient(
                _world, _cluster, _link, _watched, TimeSpan.FromSeconds(2));
            _stops.Add(() => compactions.IsStopped = true);
        }

        _stops.Add(() => _members.IsStopped = true);
    }

    private SimulationReport Run()
    {
        if (_plan.HangsLeader)
            new HungDiskTrial(_world, _cluster).Run(_world.Pick(Enum.GetValues<HostFiles>()), TimeSpan.MaxValue);
        _world.RunFor(_plan.Duration);
        _faults.Stop();
        _stops.ForEach(static stop => stop());
        var settlement = new ConvergenceCheck(_world, _cluster, _members);
        settlement.Reach();
        if (_plan.EndsWithCrash)
        {
            foreach (Host host in _cluster.Hosts)
                host.Crash();
            settlement.Reach();
        }

        if (HasPriorities)
        {
            RequirePreferredLeader();
            settlement.Reach();
        }

        ReadEverything();
        settlement.RequireEqual();
        RequireWatched();
        Verdict verdict = LinearizabilityCheck.Run(_history);
        if (!verdict.IsLinearizable)
            throw new SimulationFailedException($"{verdict.Kind}: {verdict.Finding}");
        return Report();
    }

    /// <summary>Checks that the leadership reaches a voter with the highest priority, and stays there.</summary>
    private void RequirePreferredLeader()
    {
        if (!_world.RunUntil(() => _cluster.Running.Any(IsBestLeader), Look, 3 * WaitTimeout))
            throw new SimulationFailedException("the leader does not hand over to a higher priority");
        int terms = _cluster.Rules.LedTerms;
        _world.RunFor(TimeSpan.FromSeconds(70));
        if (_cluster.Rules.LedTerms != terms)
            throw new SimulationFailedException("the leadership still moves after the faults have ended");

        static bool IsBestLeader(MemberProcess process) =>
            process.View.IsLeader && process.Member.Store.Members.Members.All(member =>
                member.IsLearner || (ulong)process.Host.Options.PriorityOf(member.Id) <= process.View.Rank.Priority);
    }

    /// <summary>Reads every key from every member, so that the history check detects any lost write.</summary>
    private void ReadEverything()
    {
        int open = 0;
        foreach (MemberProcess process in _cluster.Running)
        {
            for (int key = 0; key < _plan.Keys; key++)
            {
                var request = Request.Get(Workload.KeyOf(key));
                Operation operation = _history.Call(0, request, _world.Now.Ticks);
                open++;
                process.Do(() => process.Edge.Serve(request, isSerializable: false, outcome =>
                {
                    if (outcome.Answer is { } answer)
                        _history.Return(operation, answer, _world.Now.Ticks);
                    open--;
                }));
            }
        }

        if (!_world.RunUntil(() => open == 0, Look, WaitTimeout))
            throw new SimulationFailedException($"{open} reads of a healthy cluster were not answered");
    }

    /// <summary>Checks that the watchers have received all revisions and that their events match the stores.</summary>
    private void RequireWatched()
    {
        long current = _cluster.Running[0].Member.Store.Kv.CurrentRevision;
        bool areDone = _world.RunUntil(
            () => _watchers.TrueForAll(watcher => watcher.Next > current), Look, WaitTimeout);
        if (!areDone)
        {
            string reached = string.Join(", ", _watchers.Select(static watcher => watcher.Next - 1));
            throw new SimulationFailedException($"watchers were told up to {reached}, but the store is at {current}");
        }

        _watchers.ForEach(static watcher => watcher.RequireNoGaps());
    }

    private SimulationReport Report() => new(
        _world.Seed,
        _world.Trace.Hash,
        _world.Now,
        _world.EventCount,
        _history.Operations.Count,
        _history.Operations.Count(static operation => operation.Answer is not null),
        _cluster.Running[0].Member.Store.Kv.CurrentRevision,
        _cluster.Rules.LedTerms,
        _faults.Count,
        _cluster.Network.SnapshotsSent,
        _members.Changes);
}
