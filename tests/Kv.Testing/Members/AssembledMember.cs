using Kv.Files;
using Kv.Files.Log;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Store.Leases;
using Kv.Store.Watching;

namespace Kv.Testing.Members;

/// <summary>A complete member, wired like a real node but with the plan's substitutes for threads and sockets. It does
/// nothing until events are passed to <see cref="Replica"/>.</summary>
public sealed class AssembledMember : IDisposable
{
    private readonly LogWriter _log;

    private AssembledMember(
        IDisk disk, MemberPlan plan, Backend backend, OpenedLog opened, Func<IStateMachine, IStateMachine>? wrap)
    {
        Id = new NodeId(opened.Contents.Metadata.NodeId);
        _log = opened.Writer;
        Store = TestStoreFactory.Open(backend, plan.Lanes.Compaction, new NoTokens(), plan.LeaseTtlMin);
        Watches = new WatchHub(
            Store.Kv,
            plan.Lanes.Watch,
            new WatchIdentity(MemberPlan.ClusterId, Id.Value, () => View.Term),
            plan.Watches,
            plan.Random);
        Store.Kv.Changes = Watches;
        LeaseExpiryTracker = new LeaseExpiryTracker(Store.Leases, plan.Time, new LeaseExpiryOptions());

        Snapshots = new SnapshotFiles(disk, plan.Files);
        ILog log = plan.Lanes.Log(new RaftBatchWriter(opened.Writer, Snapshots), Inbox);
        var checkpoints = new Checkpoints(Snapshots, Store, log, Inbox, plan.Checkpoints);
        checkpoints.StartFrom(opened.Contents.From.Index);
        var store = new EntryApplier(
            plan.Lanes.Apply,
            Inbox,
            Store,
            new Applier(Store, MemberPlan.ClusterId, Id.Value),
            opened.State.Conf,
            checkpoints,
            Snapshots);
        States = store.States;
        var raft = new RaftNode(plan.Raft with { Id = Id, Random = plan.Random }, opened.State);
        Ids = new RequestIds(Id.Value, plan.Time.GetUtcNow());
        Replica = new Replica(raft, plan.Network, log, wrap?.Invoke(store) ?? store, Ids, plan.Replica)
        {
            Removed = () => IsRemoved = true,
            Contradicted =
                contradiction => throw new InvalidOperationException($"Member {Id} found a {contradiction}."),
        };
        Proposer = new Proposer(Inbox, Ids, View, requestBytesMax: 1 << 20);
    }

    public NodeId Id { get; }

    public Inbox Inbox { get; } = new(requestsMax: 1000);

    public Replica Replica { get; }

    public ReplicaView View => Replica.View;

    public StoreParts Store { get; }

    public SnapshotFiles Snapshots { get; }

    public AppliedStates States { get; }

    public WatchHub Watches { get; }

    public LeaseExpiryTracker LeaseExpiryTracker { get; }

    public RequestIds Ids { get; }

    public Proposer Proposer { get; }

    /// <summary>Whether the member has applied its own removal from the cluster.</summary>
    public bool IsRemoved { get; private set; }

    /// <summary>Starts a member from the data on the disk, or creates a new member if there is none.</summary>
    /// <param name="wrap">Optionally wraps the state machine that the replica uses.</param>
    public static AssembledMember Open(
        IDisk disk, MemberPlan plan, Func<IStateMachine, IStateMachine>? wrap = null)
    {
        disk.CreateDirectory(plan.Files.Snapshots);
        LogSummary summary = MemberLog.Find(disk, plan.Files) ?? MemberLog.Create(
            disk,
            plan.Files,
            new LogMetadata(plan.Id, MemberPlan.ClusterId),
            [.. plan.Founders.Select(ToChange)],
            plan.Log);
        Backend? backend = null;
        OpenedLog? opened = null;
        try
        {
            plan.OpeningPages?.Invoke(disk, plan);
            backend = Backend.Open(
                disk, plan.Files.PageFile, new BackendOptions { CommitLane = plan.Lanes.Commit, Pages = plan.Pages });
            opened = MemberLog.Open(disk, plan.Files, summary, backend, plan.Log);
            return new AssembledMember(disk, plan, backend, opened, wrap);
        }
        catch
        {
            opened?.Writer.Dispose();
            backend?.Dispose();
            throw;
        }
    }

    public static ConfChange ToChange(ClusterMember member) =>
        new(0, ConfChangeType.AddNode, new NodeId(member.Id), MemberJson.Encode(member));

    /// <summary>Closes the files without a clean shutdown, like a killed process.</summary>
    public void Dispose()
    {
        _log.Dispose();
        Store.Backend.Dispose();
        Inbox.Dispose();
    }
}
