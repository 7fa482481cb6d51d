using Kv.Files.Log;
using Kv.Raft;
using Kv.Replication;
using Kv.Simulation.Tests.Faults;
using Kv.Simulation.Tests.Hosts;
using Kv.Store.Watching;

namespace Kv.Simulation.Tests;

/// <summary>The parameters of a run, drawn from its seed. Each run enables only a few kinds of fault. With all faults
/// at once, the cluster would make too little progress to reach interesting states.</summary>
internal sealed record SimulationPlan
{
    private const double FaultKindChance = 0.3;
    private const int Kinds = 6;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan NearDelay = TimeSpan.FromMilliseconds(0.3);

    public required int Founders { get; init; }

    public required int Clients { get; init; }

    public required int Watchers { get; init; }

    public required int Keys { get; init; }

    /// <summary>The average time between a client's requests.</summary>
    public required TimeSpan ClientPause { get; init; }

    /// <summary>How long clients run and faults are injected.</summary>
    public required TimeSpan Duration { get; init; }

    public required IReadOnlyList<FaultKind> FaultKinds { get; init; }

    /// <summary>The average time between faults.</summary>
    public required TimeSpan FaultPause { get; init; }

    public required bool ChangesMembers { get; init; }

    /// <summary>Whether two membership changes are requested at once.</summary>
    public bool ChangesTwoAtOnce { get; init; }

    /// <summary>Whether the run starts with a <see cref="HungDiskTrial"/>.</summary>
    public bool HangsLeader { get; init; }

    public required bool HasLeases { get; init; }

    public required bool Compacts { get; init; }

    /// <summary>Whether all hosts lose their power when everything has settled.</summary>
    public required bool EndsWithCrash { get; init; }

    public required HostOptions Hosts { get; init; }

    /// <summary>The typical message latency between hosts.</summary>
    public required TimeSpan LinkDelay { get; init; }

    public static SimulationPlan Draw(Random random)
    {
        int kind = random.Next(Kinds);
        bool isContest = kind == 0;
        int electionTicks = isContest ? random.Next(3, 6) : random.Next(2) == 0 ? 10 : random.Next(3, 10);

        // Higher latency causes more split votes. Limit it so that elections still finish.
        TimeSpan delayMost = Tick * electionTicks / 10;
        TimeSpan delay = random.Next(2) == 0 ? NearDelay : delayMost * Math.Pow(random.NextDouble(), 3);
        SimulationPlan plan = Draw(random, electionTicks, delay > NearDelay ? delay : NearDelay);
        return kind switch
        {
            0 => plan.AsContest(random),
            1 => plan.AsTrialOfDisks(),
            2 => plan.AsTrialOfSnapshots(random),
            3 => plan.AsTrialOfMembers(random),
            _ => plan,
        };
    }

    /// <summary>Turns one seed in 23 into a trial of reads at a follower whose leader has been replaced without knowing
    /// it. The choice draws no random number, so the runs of the other seeds do not depend on it.</summary>
    public SimulationPlan WithDeafMinority(int seed) => seed % 23 != 5 ? this : this with
    {
        Founders = 5,
        Clients = 6,
        Keys = 2,
        FaultKinds = [FaultKind.DeafMinority],
        FaultPause = TimeSpan.FromSeconds(3),
        ChangesMembers = false,
        ChangesTwoAtOnce = false,
    };

    /// <summary>Adds hung disks to two seeds in thirteen: one has them as its only fault, and one among its others.
    /// The choice draws no random number, so the runs of the other seeds do not depend on it.</summary>
    public SimulationPlan WithHungDisks(int seed) => (seed % 13) switch
    {
        2 => this with
        {
            HangsLeader = true,
            FaultKinds = [],
            ChangesMembers = false,
            HasLeases = true,
            LinkDelay = NearDelay,
            Duration = TimeSpan.FromSeconds(2),
        },
        3 => this with { FaultKinds = [.. FaultKinds, FaultKind.HungDisk] },
        _ => this,
    };

    /// <summary>Draws limits so low that a run's few, small events fill streams, and need several catch-up steps,
    /// responses and fragments.</summary>
    public static WatchLimits DrawWatchLimits(Random random) => WatchLimits.Default with
    {
        StreamPendingBytesMax = random.Next(200, 10_000),
        ResponseRevisionsMax = random.Next(2, 30),
        ResponseBytesMax = random.Next(100, 2000),
        FragmentBytes = random.Next(30, 200),
        CatchUpRevisionsMax = random.Next(2, 50),
        RevisionEventsMax = random.Next(1, 6),
        ProgressInterval = TimeSpan.FromMilliseconds(random.Next(100, 2000)),
    };

    // Frequent power failures, mostly during slow writes.
    private SimulationPlan AsTrialOfDisks() => this with
    {
        FaultKinds = [FaultKind.CrashAtDisk, FaultKind.SlowDisk, FaultKind.MassCrash],
        FaultPause = TimeSpan.FromMilliseconds(400),
        ChangesMembers = false,
    };

    // Power failures around snapshots. Every few entries, the WAL is purged to one or two segments, so even a briefly
    // lagging member needs a snapshot.
    private SimulationPlan AsTrialOfSnapshots(Random random) => this with
    {
        FaultKinds = [FaultKind.CrashAtCheckpoint, FaultKind.CrashAtCheckpoint, FaultKind.Isolation, FaultKind.Crash],
        FaultPause = TimeSpan.FromMilliseconds(400),
        ChangesMembers = false,
        Hosts = Hosts with
        {
            Log = new LogOptions(SegmentBytes: random.Next(400, 3000)),
            Checkpoints = new CheckpointOptions(
                (ulong)random.Next(2, 20), SegmentsMax: random.Next(1, 3), SnapFilesMax: 2),
            Replica = Hosts.Replica with { CatchUpEntries = (ulong)random.Next(1, 5) },
            SendsSnapshotsLate = random.Next(2) == 0,
        },
    };

    // Removes two voters of a large cluster at once, and partitions the leader from the majority during the change.
    private SimulationPlan AsTrialOfMembers(Random random) => this with
    {
        Founders = random.Next(3) == 0 ? 7 : 5,
        FaultKinds = [FaultKind.PartingAtChange, FaultKind.PartingAtChange, FaultKind.Isolation],
        FaultPause = TimeSpan.FromMilliseconds(500),
        ChangesMembers = true,
        ChangesTwoAtOnce = true,
    };

    // A small cluster with rapid leader changes, in which each message carries one entry.
    private SimulationPlan AsContest(Random random) => this with
    {
        Founders = random.Next(4) == 0 ? 5 : 3,
        FaultKinds = [FaultKind.MutedLeaders],
        FaultPause = TimeSpan.FromMilliseconds(500),
        ChangesMembers = false,
        Hosts = Hosts with { Raft = Hosts.Raft with { MessageBytesMax = 1 } },
    };

    private static SimulationPlan Draw(Random random, int electionTicks, TimeSpan linkDelay) => new()
    {
        LinkDelay = linkDelay,
        Founders = random.Next(20) switch
        {
            < 12 => 3,
            < 17 => 5,
            17 => 4,
            18 => 6,
            _ => 7,
        },
        Clients = random.Next(2, 7),
        Watchers = random.Next(1, 4),
        Keys = random.Next(2, 12),
        ClientPause = TimeSpan.FromMilliseconds(random.Next(20, 200)),
        Duration = TimeSpan.FromSeconds(random.Next(10, 25)),
        FaultKinds =
        [
            .. Enum.GetValues<FaultKind>().Where(
                kind => kind < FaultKind.CrashAtCheckpoint && random.NextDouble() < FaultKindChance),
        ],
        FaultPause = TimeSpan.FromMilliseconds(random.Next(200, 3000)),
        ChangesMembers = random.Next(3) == 0,
        HasLeases = random.Next(3) == 0,
        Compacts = random.Next(2) == 0,
        EndsWithCrash = random.Next(2) == 0,
        Hosts = DrawHosts(random, electionTicks),
    };

    private static HostOptions DrawHosts(Random random, int electionTicks) => new(
        new LogOptions(SegmentBytes: random.Next(4, 64) * 1024) { ZeroedAheadBytes = 2048 },
        new CheckpointOptions((ulong)random.Next(10, 300), SegmentsMax: random.Next(1, 4), SnapFilesMax: 2),
        new ReplicaOptions(
            Tick, RequestTicksMax: 70, ReadRetryTicks: 5, (ulong)random.Next(1, 100))
        {
            ElectionTicks = electionTicks,
        },
        new RaftOptions
        {
            Id = NodeId.None,
            Random = random,
            ElectionTicks = electionTicks,
            PreVote = random.Next(3) > 0,
            MessageBytesMax = random.Next(3) == 0 ? 1 : random.Next(100, 4000),
            InflightMessagesMax = random.Next(2, 100),
            CommittedBytesMax = random.Next(100, 4000),
        });
}
