using Kv.Files.Log;
using Kv.Replication;
using Kv.Store;

namespace Kv.Node.Tests.Replication;

/// <summary>The startup settings of a test member.</summary>
/// <param name="Founders">The initial cluster members; empty if this member joins an existing cluster.</param>
internal sealed record MemberSetup(ulong Id, IReadOnlyList<ClusterMember> Founders)
{
    public const ulong ClusterId = 7;

    public INetwork Network { get; init; } = new NoNetwork();

    public ulong SnapshotEntries { get; init; } = 20;

    public ulong CatchUpEntries { get; init; } = 5;

    /// <summary>The byte limit on entries between two snapshots, and on applied entries in memory.</summary>
    public long LogBytesMax { get; init; } = 1024 * 1024;

    /// <summary>See <see cref="ReplicaOptions.LogBytesMax"/>.</summary>
    public long FullLogBytes { get; init; } = long.MaxValue;

    /// <summary>See <see cref="ReplicaOptions.SilentVoterKept"/>.</summary>
    public TimeSpan SilentVoterKept { get; init; }

    /// <summary>A number that differs for each start of the member, so that request IDs are never reused.</summary>
    public int Life { get; init; }

    /// <summary>Whether to start as with --force-new-cluster.</summary>
    public bool IsForced { get; init; }

    /// <summary>The cluster of a new member.</summary>
    public ulong Cluster { get; init; } = ClusterId;

    /// <summary>See <see cref="Checkpoints.Hold"/>.</summary>
    public Func<HeldLog?>? Hold { get; init; }

    /// <summary>Called before the member applies any entry.</summary>
    public Action<StoreParts>? Opened { get; init; }

    /// <summary>The setup of a one-member cluster.</summary>
    public static MemberSetup Lone { get; } = new(9, [Member(9)]);

    public static ClusterMember Member(ulong id) =>
        new(id, [$"http://127.0.0.{id}:2380"], IsLearner: false, $"m{id}", ClientUrls: []);
}
