using System.Buffers;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Testing.Members;
using Kv.Tools.DataFiles;

namespace Kv.Node.Tests.Replication;

/// <summary>A complete member, from WAL to store, that runs synchronously on the test thread. A simulated disk failure
/// can interrupt any call.</summary>
internal sealed class SteppedMember : IDisposable
{
    public static readonly MemberFiles Files = new("/m.etcd");
    public static readonly LogOptions LogOptions = new(SegmentBytes: 64 * 1024);

    public const int SlowMemberBytesMax = 20_000;

    private const int StepsMax = 1000;

    private readonly RaftNode _raft;
    private readonly Replica _replica;
    private readonly RequestIds _ids;
    private readonly Proposer _proposer;
    private readonly LogWriter _log;

    private SteppedMember(
        IDisk disk, MemberFiles files, MemberSetup setup, Backend backend, OpenedLog opened)
    {
        Id = new NodeId(opened.Contents.Metadata.NodeId);
        _log = opened.Writer;
        Opened = opened;
        var lane = new InlineLane();
        Store = TestStoreFactory.Open(backend, lane, Tokens, ttlMin: 1);
        setup.Opened?.Invoke(Store);
        var snapshots = new SnapshotFiles(disk, files);
        var log = new InlineLog(new RaftBatchWriter(opened.Writer, snapshots), Inbox);
        var kept = new CheckpointOptions(setup.SnapshotEntries, SegmentsMax: 2, SnapFilesMax: 2)
        {
            BytesMax = setup.LogBytesMax,
        };
        var checkpoints = new Checkpoints(snapshots, Store, log, Inbox, kept) { Hold = setup.Hold };
        checkpoints.StartFrom(opened.Contents.From.Index);
        var applier = new Applier(Store, opened.Contents.Metadata.ClusterId, Id.Value);
        StateMachine = new EntryApplier(lane, Inbox, Store, applier, opened.State.Conf, checkpoints, snapshots);
        _raft = new RaftNode(
            new RaftOptions { Id = Id, Random = new Random(unchecked((int)Id.Value + setup.Life)) }, opened.State);
        var options = new ReplicaOptions(
            TimeSpan.FromMilliseconds(100), RequestTicksMax: 70, ReadRetryTicks: 5, setup.CatchUpEntries)
        {
            SlowMemberBytesMax = SlowMemberBytesMax,
            SilentVoterKept = setup.SilentVoterKept,
            CatchUpBytesMax = setup.LogBytesMax,
            LogBytesMax = setup.FullLogBytes,
        };
        _ids = new RequestIds(Id.Value, DateTimeOffset.UnixEpoch.AddDays(setup.Life));
        _replica = new Replica(_raft, setup.Network, log, StateMachine, _ids, options)
        {
            Removed = () => RemovedCount++,
            Contradicted = contradiction => Assert.Fail($"{Id} found a {contradiction}"),
        };
        _proposer = new Proposer(Inbox, _ids, _replica.View, 1 << 20);
        log.Writing = () => SeenWhileWriting.Add(View.Now);
        RunUntilIdle();
    }

    public NodeId Id { get; }

    public Inbox Inbox { get; } = new(requestsMax: 1000);

    public StoreParts Store { get; }

    public EntryApplier StateMachine { get; }

    public NoTokens Tokens { get; } = new();

    public ReplicaView View => _replica.View;

    /// <summary>The state visible to other threads during each WAL write.</summary>
    public List<TermView> SeenWhileWriting { get; } = [];

    /// <summary>The state recovered from the files at startup.</summary>
    public OpenedLog Opened { get; }

    public int RemovedCount { get; private set; }

    /// <summary>The size of the log entries held in memory.</summary>
    public long LogBytes => _raft.LogBytes;

    /// <summary>The current <see cref="RaftNode.Status"/>.</summary>
    public RaftStatus Status
    {
        get
        {
            var query = new StatusQuery();
            Inbox.Post(ReplicaEvent.Ask(query));
            RunUntilIdle();
            Assert.True(query.Done.IsCompleted);
            return query.Done.Result;
        }
    }

    /// <summary>Starts a member from the data on the disk, or creates a new member if there is none.</summary>
    public static SteppedMember Start(IDisk disk, MemberSetup? setup = null)
    {
        setup ??= MemberSetup.Lone;
        disk.CreateDirectory(Files.Snapshots);
        LogSummary summary = MemberLog.Find(disk, Files) ?? MemberLog.Create(
            disk,
            Files,
            new LogMetadata(setup.Id, setup.Cluster),
            [.. setup.Founders.Select(ToChange)],
            LogOptions);
        var backend = Backend.Open(disk, Files.PageFile, new BackendOptions
        {
            CommitLane = new InlineLane(),
            Pages = new PageFileOptions { GrowBytes = 1 << 16, ReservedBytes = 1 << 26 },
        });
        OpenedLog opened = MemberLog.Open(disk, Files, summary, backend, LogOptions);
        if (setup.IsForced)
            opened = ForcedCluster.Make(opened, new MembershipStore(backend), ["http://127.0.0.99:2380"]);
        return new SteppedMember(disk, Files, setup, backend, opened);
    }

    /// <summary>Prepares a stopped member as --force-new-cluster does with a minimum revision.</summary>
    public static void Raise(IDisk disk, long minRevision)
    {
        ulong id = MemberLog.Find(disk, Files)!.Metadata.NodeId;
        new ForcedRestore(disk, Files, [$"http://127.0.0.{id}:2380"])
        {
            Log = LogOptions,
            Pages = new PageFileOptions { GrowBytes = 1 << 16, ReservedBytes = 1 << 26 },
        }.Run(minRevision);
    }

    /// <summary>Opens an existing member and applies its committed entries.</summary>
    /// <param name="last">If set, entries after this index are ignored.</param>
    public static SteppedMember Open(
        IDisk disk, MemberFiles files, LogSummary summary, LogOptions options, ulong? last = null)
    {
        var backend = Backend.Open(disk, files.PageFile, new BackendOptions { CommitLane = new InlineLane() });
        OpenedLog opened = MemberLog.Open(disk, files, summary, backend, options);
        if (last is { } known)
        {
            RestoredState whole = opened.State;
            opened = opened with
            {
                State = whole with
                {
                    HardState = whole.HardState with { Commit = known },
                    Entries = [.. whole.Entries.TakeWhile(entry => entry.Index <= known)],
                },
            };
        }

        MemberSetup setup = MemberSetup.Lone with { SnapshotEntries = ulong.MaxValue / 2 };
        return new SteppedMember(disk, files, setup, backend, opened);
    }

    public static ConfChange ToChange(ClusterMember member) =>
        new(0, ConfChangeType.AddNode, new NodeId(member.Id), MemberJson.Encode(member));

    /// <summary>Puts a key, and returns the revision that was acknowledged.</summary>
    public long Put(string key, string value)
    {
        PendingPut put = BeginPut(key, value);
        RunUntilIdle();
        return put.Revision();
    }

    /// <summary>Proposes a put without running the member.</summary>
    public PendingPut BeginPut(string key, string value, long lease = 0)
    {
        var request = new PutRequest
        {
            Key = ByteString.CopyFromUtf8(key),
            Value = ByteString.CopyFromUtf8(value),
            Lease = lease,
        };
        Proposal proposal = _proposer.Rent();
        var body = new ReadOnlySequence<byte>(request.ToByteArray());
        byte[] entry = LoggedRequest.Encode(LoggedRequest.PutField, body, _proposer.NextId());
        return new PendingPut(_proposer, proposal, _proposer.Propose(proposal, entry).AsTask());
    }

    /// <summary>Proposes any request without running the member.</summary>
    public Task<KvError> Begin(InternalRaftRequest request)
    {
        request.Header = new RequestHeader { ID = _proposer.NextId() };
        return _proposer.Propose(_proposer.Rent(), request.ToByteArray()).AsTask();
    }

    /// <summary>Proposes a request that is valid only if this member is the leader in the given term.</summary>
    public Task<KvError> Decide(InternalRaftRequest request, ulong term)
    {
        request.Header = new RequestHeader { ID = _proposer.NextId() };
        return _proposer.ProposePriority(_proposer.Rent(), request.ToByteArray(), onlyInTerm: term).AsTask();
    }

    public ConfProposal BeginChange(ConfChangeType type, ulong member, byte[] context)
    {
        var proposal = new ConfProposal(new ConfChange(_ids.Next(), type, new NodeId(member), context));
        Inbox.Post(ReplicaEvent.ProposeChange(proposal));
        return proposal;
    }

    public ReadBatch BeginRead(bool isProofOnly = false)
    {
        var batch = new ReadBatch { IsProofOnly = isProofOnly };
        Inbox.Post(ReplicaEvent.Read(batch));
        return batch;
    }

    /// <summary>Commits the applied entries to the page file.</summary>
    public void Commit() => Store.Backend.ForceCommit();

    public string? Get(string key)
    {
        bool isThere = Store.Kv.TryGetAt(
            ByteString.CopyFromUtf8(key).Span, Store.Kv.CurrentRevision, out ReadOnlyMemory<byte> found);
        return isThere ? Mvccpb.KeyValue.Parser.ParseFrom(found.Span).Value.ToStringUtf8() : null;
    }

    public KeyValueHash Hash()
    {
        Assert.Equal(KvError.None, Store.Kv.HashKv(0, out KeyValueHash hash));
        return hash;
    }

    public void Tick() => Inbox.Post(ReplicaEvent.Tick);

    /// <summary>Processes the queued events. Returns false if there were none.</summary>
    public bool Step()
    {
        ReadOnlySpan<ReplicaEvent> events = Inbox.Take(TimeSpan.Zero);
        _replica.Handle(events);
        return !events.IsEmpty;
    }

    public void RunUntilIdle()
    {
        for (int step = 0; step < StepsMax; step++)
        {
            if (!Step() && step > 0)
                return;
        }

        Assert.Fail("The member does not come to rest.");
    }

    public void Dispose()
    {
        _log.Dispose();
        Store.Backend.Dispose();
        Inbox.Dispose();
    }
}
