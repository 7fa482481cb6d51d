namespace Kv.Simulation.Tests.Faults;

/// <summary>The kinds of temporary fault that the simulator injects.</summary>
internal enum FaultKind
{
    /// <summary>The link between two hosts fails in one direction.</summary>
    CutLink,

    /// <summary>The hosts are split into two groups.</summary>
    Partition,

    /// <summary>One host, often the leader's, is isolated.</summary>
    Isolation,

    /// <summary>The leader is isolated from its peers but not from clients. Its clock runs slow, so it takes long to
    /// step down.</summary>
    DeafLeader,

    /// <summary>Each new leader is isolated or loses power shortly after its election.</summary>
    BriefLeaders,

    /// <summary>Each new leader's outgoing links fail briefly after a few appends. Leaders end up with barely
    /// replicated entries and can be re-elected with them (Raft paper, figure 8).</summary>
    MutedLeaders,

    /// <summary>All links drop, duplicate and delay messages.</summary>
    BadNetwork,

    /// <summary>One host loses power.</summary>
    Crash,

    /// <summary>Several or all hosts lose power at once.</summary>
    MassCrash,

    /// <summary>A host loses power during one of its next disk operations.</summary>
    CrashAtDisk,

    /// <summary>The process is killed. Its written data survives, even if unsynced.</summary>
    Kill,

    /// <summary>The process is suspended.</summary>
    Pause,

    /// <summary>The clock runs fast or slow.</summary>
    SkewedClock,

    /// <summary>Syncs are slow.</summary>
    SlowDisk,

    /// <summary>The next sync fails.</summary>
    FailedSync,

    /// <summary>The disk is full.</summary>
    FullDisk,

    // The following faults are used only by the targeted scenarios in SimulationPlan.

    /// <summary>A host loses power just after recording a snapshot, local or received, in its WAL.</summary>
    CrashAtCheckpoint,

    /// <summary>A few appends into a membership change, the leader is partitioned together with a minority. It may know
    /// that the change is committed while the majority does not.</summary>
    PartingAtChange,

    /// <summary>The WAL, the page file or both complete no sync for a while, often on the leader.</summary>
    HungDisk,

    /// <summary>The leader and one follower are partitioned from their peers but not from clients. The leader's clock
    /// runs slow, so it still answers that follower after the others have elected a successor.</summary>
    DeafMinority,
}
