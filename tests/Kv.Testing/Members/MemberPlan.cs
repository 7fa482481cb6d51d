using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Store.Watching;

namespace Kv.Testing.Members;

/// <summary>The settings of a test member, including its substitutes for threads and sockets.</summary>
/// <param name="Id">The ID of a new member. An existing member reads its ID from disk.</param>
/// <param name="Founders">The initial cluster members; empty if this member joins an existing cluster.</param>
public sealed record MemberPlan(ulong Id, IReadOnlyList<ClusterMember> Founders)
{
    public const ulong ClusterId = 7;

    public MemberFiles Files { get; init; } = new("/m.etcd");

    public INetwork Network { get; init; } = new NoNetwork();

    public required MemberLanes Lanes { get; init; }

    public LogOptions Log { get; init; } = new(SegmentBytes: 64 * 1024);

    public PageFileOptions Pages { get; init; } = new() { GrowBytes = 1 << 16, ReservedBytes = 1 << 26 };

    public CheckpointOptions Checkpoints { get; init; } = new(EntriesMax: 20, SegmentsMax: 2, SnapFilesMax: 2);

    public ReplicaOptions Replica { get; init; } = new(
        TimeSpan.FromMilliseconds(100), RequestTicksMax: 70, ReadRetryTicks: 5, CatchUpEntries: 5);

    public WatchLimits Watches { get; init; } = WatchLimits.Default;

    /// <summary>The Raft options. The member sets its own ID and random generator.</summary>
    public RaftOptions Raft { get; init; } = new() { Id = NodeId.None, Random = new Random(1) };

    /// <summary>The minimum lease TTL in seconds. The default is low so that leases can expire within a test.
    /// </summary>
    public long LeaseTtlMin { get; init; } = 1;

    /// <summary>Called before the member opens its page file.</summary>
    public Action<Kv.Files.IDisk, MemberPlan>? OpeningPages { get; init; }

    /// <summary>The source of random election timeouts.</summary>
    public Random Random { get; init; } = new(1);

    /// <summary>The wall clock. Request IDs derive from it, so a member must not start twice in the same millisecond.
    /// </summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The membership record of the test member with this ID.</summary>
    public static ClusterMember Member(ulong id) =>
        new(id, [$"http://127.0.0.{id}:2380"], IsLearner: false, $"m{id}", ClientUrls: []);
}

/// <summary>The lanes that run a member's work.</summary>
/// <param name="Log">Creates the lane that owns the write-ahead log.</param>
public sealed record MemberLanes(
    ILane Apply, ILane Commit, ILane Compaction, ILane Watch, Func<RaftBatchWriter, Inbox, ILog> Log);
