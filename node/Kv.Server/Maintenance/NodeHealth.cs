using Etcdserverpb;
using Grpc.Core;
using Kv.Grpc;
using Kv.Primitives;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Consensus;
using Kv.Server.Http;
using Kv.Server.Versions;
using Kv.Store;

namespace Kv.Server.Maintenance;

/// <summary>Collects the node state that the HTTP endpoints report.</summary>
internal sealed class NodeHealth(
    ulong memberId, string version, StoreParts store, ReplicaView view, LinearizableReads reads,
    StoreMaintenance maintenance)
    : INodeHealth
{
    /// <summary>Reported until the cluster has agreed on a version.</summary>
    public const string Undecided = "not_decided";

    /// <summary>The error in a full member's status.</summary>
    public const string MemoryFull = "etcdserver: memory is nearly full, so writes are rejected";

    // The key need not exist; the check only tests that a lookup works.
    private static readonly byte[] ProbeKey = "health"u8.ToArray();

    public CallBudget? Memory { get; init; }

    public string? WriteError => Memory is { IsMemoryFull: true } ? MemoryFull : null;

    public bool HasLeader => view.Leader != NodeId.None;

    public bool IsLearner => store.Members.Find(memberId) is { IsLearner: true };

    public IReadOnlyList<string> Alarms => [.. store.Alarms.Raised(AlarmType.None).Select(store.Alarms.NameOf)];

    public string? DiskStall => view.Stall?.ToString();

    public NodeVersions Versions => new(
        version,
        store.Members.Version.Length > 0 ? store.Members.Version : Undecided,
        maintenance.StorageVersion.Length > 0 ? maintenance.StorageVersion : ProductVersion.UnmarkedStorage);

    public RaftSummary Raft
    {
        get
        {
            TermView now = view.Now;
            ulong leader = now.Leader.Value;
            string role = now.IsLeader ? "StateLeader" : "StateFollower";
            return new RaftSummary(memberId, now.Term, Vote: leader, view.Committed, leader, role, view.Applied);
        }
    }

    public async ValueTask<string?> TryReadAsync(bool isLinearizable, CancellationToken cancellationToken)
    {
        try
        {
            if (isLinearizable)
                await reads.ConfirmAsync();
            store.Kv.TryGetAt(ProbeKey, store.Kv.CurrentRevision, out _);
            return null;
        }
        catch (RpcException refused)
        {
            return refused.Status.Detail;
        }
    }
}
