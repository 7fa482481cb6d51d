using Kv.Files;
using Kv.Replication;
using Kv.Simulation.Tests.World;
using Kv.Testing;
using Kv.Testing.Members;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>One run of a member's process, from startup until a crash or the end of the simulation. Its threads are
/// simulated lanes, and its replica loop runs shortly after each event.</summary>
internal sealed class MemberProcess : Process
{
    // Per tick, and only in trials of repairs, because a rewrite could hide a missing fsync.
    private const double RewriteChance = 0.03;

    private static readonly TimeSpan UsualStep = TimeSpan.FromMicroseconds(20);

    // As in etcd, a removed member keeps serving for this long.
    private static readonly TimeSpan AfterRemoval = TimeSpan.FromSeconds(1);

    private readonly Host _host;
    private readonly RandomLatency _step;
    private readonly Action _turn;
    private readonly ReplicaEvent[] _tick = [ReplicaEvent.Tick];
    private readonly List<SimulatedLane> _lanes = [];
    private readonly AppliedMembership _membership;
    private bool _isTurnPlanned;
    private bool _isRetiring;
    private bool _isRewriting;

    private MemberProcess(SimulatedWorld world, Host host)
        : base(world)
    {
        _host = host;
        _step = new RandomLatency(world, UsualStep);
        _turn = Turn;
        try
        {
            Member = AssembledMember.Open(host.Disk, Plan(), Observed);
        }
        catch
        {
            End(); // discards work already posted to the lanes
            throw;
        }

        Edge = new SimulatedServices(this, Member);
        _membership = new AppliedMembership(host, Member.Store);
    }

    public AssembledMember Member { get; }

    public SimulatedServices Edge { get; }

    public int SnapshotsReceived { get; set; }

    public Host Host => _host;

    /// <summary>Extra time for each step of the apply lane.</summary>
    public TimeSpan ApplyDelay { get; set; }

    /// <summary>Whether all lanes are idle.</summary>
    public bool IsIdle => _lanes.TrueForAll(static lane => lane.IsIdle);

    public ReplicaView View => Member.View;

    private TimeSpan TickInterval => _host.Clock.ToTrue(_host.Options.Replica.TickInterval);

    public static MemberProcess Start(SimulatedWorld world, Host host)
    {
        var process = new MemberProcess(world, host);
        process.After(world.Between(TimeSpan.Zero, process.TickInterval), process.Tick);
        process.After(TimeSpan.Zero, process.Edge.KeepLeases);
        return process;
    }

    /// <summary>How long a small step of a lane takes.</summary>
    public TimeSpan Step() => _step.Draw();

    public StateReport ReportStates() => Member.States.Report(_host.Marks);

    public bool HasChance(double probability) => World.Chance(probability);

    public void OnSynced(int turns, bool hasSnapshot)
    {
        Note(TraceKind.Synced, turns);
        if (hasSnapshot)
            _host.OnCheckpoint();
    }

    public void Note(TraceKind kind, long first = 0, long second = 0, object? more = null) =>
        World.Trace.Note(World.Now, _host.Id, kind, first, second, more);

    /// <summary>Posts an external event to the replica.</summary>
    public void Post(ReplicaEvent replicaEvent) => Do(() => Member.Inbox.Post(replicaEvent));

    /// <summary>Posts a peer's message, or a report about a peer. As in a real node, these have a limit of their own,
    /// so they never take the room of clients' requests, and are dropped beyond it.</summary>
    public void PostFromPeer(ReplicaEvent replicaEvent) => Do(() => Member.Inbox.TryPostMessage(replicaEvent));

    protected override void Run(Action work)
    {
        try
        {
            work();
            if (HasEnded)
                return;
            Edge.Poll();
            if (!_host.IsRotten)
                _membership.Report();
            if (!_isTurnPlanned && work != _turn)
            {
                _isTurnPlanned = true;
                After(_step.Draw(), _turn);
            }
        }
        catch (SimulatedCrashException)
        {
            _host.Crash();
        }
        catch (IOException fault) when (_host.HasDiskFailed)
        {
            _host.OnDiskFailed(fault);
        }
        catch (Exception fault) when (_host.IsRotten && fault is not SimulationFailedException)
        {
            if (!_host.Options.Repairs!.Explains(this, fault))
                throw;
        }
    }

    protected override void LetGo() => Member?.Dispose();

    private MemberPlan Plan()
    {
        HostOptions options = _host.Options;
        var disk = new DiskActivity();
        var log = new SimulatedDevice(this, _host.SyncPace, disk.Track(Host.Files.Log), () => _host.LogDelay);
        var pages = new SimulatedDevice(this, _host.SyncPace, disk.Track(Host.Files.PageFile), () => _host.PageDelay);
        return new MemberPlan(_host.Id, _host.Founders)
        {
            Files = Host.Files,
            Network = _host.Network,
            Lanes = new MemberLanes(
                Lane(work => After(_step.Draw() + ApplyDelay, work)),
                Lane(pages.Sync),
                Lane(AfterStep),
                Lane(AfterStep),
                (writer, inbox) => new SimulatedLog(this, writer, inbox, log)),
            Log = options.Log,
            Checkpoints = options.Checkpoints,
            Replica = options.Replica with { Disk = disk },
            Random = new Random(World.Random.Next()),
            Raft = options.Raft with { Priority = options.PriorityOf(_host.Id) },
            Watches = options.Watches,
            Time = _host.Clock,
            LeaseTtlMin = options.History is null ? 1 : HostHistory.LeaseTtlMinOf(_host.Id),
            OpeningPages = options.History is { } history ? history.MakeStale : null,
        };
    }

    private void AfterStep(Action work) => After(_step.Draw(), work);

    private SimulatedLane Lane(Action<Action> schedule)
    {
        var lane = new SimulatedLane(schedule);
        _lanes.Add(lane);
        return lane;
    }

    private ObservedStore Observed(IStateMachine store) => new(store, entries =>
    {
        if (entries.Count == 0)
            return;
        Note(TraceKind.Applied, (long)entries[0].Index, (long)entries[^1].Index);
        _host.Rules.OnCommitted(_host.Id, entries);
        _host.Rules.Leases.OnApplied(entries);
    }, (expected, take) => _host.OnSnapshotWanted(this, expected, take));

    // One iteration of the replica loop.
    private void Turn()
    {
        _isTurnPlanned = false;
        Handle(Member.Inbox.Take(TimeSpan.Zero));
    }

    private void Tick()
    {
        Handle(_tick);
        if (_host.Options.Repairs is not null && !_isRewriting && World.Chance(RewriteChance))
        {
            _isRewriting = true;
            _lanes[0].Post(() => LogRewriter.Begin(Member.Store, Member.Inbox, _ => _isRewriting = false));
        }

        After(TickInterval, Tick);
    }

    private void Handle(ReadOnlySpan<ReplicaEvent> events)
    {
        bool led = View.IsLeader;
        Member.Replica.Handle(events);
        if (View.IsLeader)
            _host.Rules.OnLeader(_host.Id, View.Term);
        if (View.IsLeader && !led)
            Note(TraceKind.Leads, (long)View.Term);
        if (Member.IsRemoved && !_isRetiring)
        {
            _isRetiring = true;
            After(AfterRemoval, _host.Retire);
        }
    }
}
