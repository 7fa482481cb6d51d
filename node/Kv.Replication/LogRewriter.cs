using Kv.Files.Log;
using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Replaces the WAL of a running member with what the member has in memory. DESIGN.md has the argument.
/// <code>
/// lane      step
/// apply     note the applied index and the members, and force a commit
/// replica   note the term and the voters at that index, and drop no more entries from memory
/// commit    report that the database file has that index
/// replica   queue all entries in memory as a batch, behind the batches that have written them before
/// log       write the .snap file and the new segment
/// </code></summary>
public sealed class LogRewriter
{
    private const string Overtaken = "the member is installing a snapshot from the leader";

    private readonly RaftNode _raft;
    private readonly ILog _log;
    private LogRewrite? _waiting;

    internal LogRewriter(RaftNode raft, ILog log) => (_raft, _log) = (raft, log);

    internal bool NeedsEntries => _waiting is not null;

    /// <summary>Call on the apply lane, and not again before <paramref name="done"/> has run.</summary>
    /// <param name="done">Gets null, or the reason for a failure. It runs on any lane, and must not block.</param>
    public static void Begin(StoreParts store, Inbox inbox, Action<string?> done)
    {
        // The directory may belong to another member by now, for example after a restore into the same path.
        if (!store.Backend.IsAtPath)
        {
            done("the database file has been deleted or replaced too");
            return;
        }

        var rewrite = new LogRewrite(store.Backend.ConsistentIndex, store.Members.ToV2StoreJson(), done);
        inbox.Post(ReplicaEvent.RewriteBegun(rewrite));
        store.Backend.ForceCommit(() => inbox.Post(ReplicaEvent.RewriteCommitted(rewrite)));
    }

    // The apply lane's events arrive in order, so Raft now has the membership of the same index.
    internal void OnBegun(LogRewrite rewrite)
    {
        Invariant.Require(_waiting is null);
        ulong index = rewrite.Snapshot.Index;
        if (index != _raft.Applied || !_raft.TryGetTerm(index, out ulong term))
        {
            rewrite.Finish(Overtaken);
            return;
        }

        rewrite.Snapshot = index == 0 ? default : new LogSnapshot(index, term, ConfStates.ToLog(_raft.Conf));
        _waiting = rewrite;
    }

    /// <summary>Call when all of Raft's output has been dispatched.</summary>
    internal void QueueIfCommitted()
    {
        if (_waiting is not { IsCommitted: true } rewrite)
            return;
        _waiting = null;
        if (!_raft.TryGetTerm(rewrite.Snapshot.Index, out _))
        {
            rewrite.Finish(Overtaken);
            return;
        }

        rewrite.Entries =
            [.. _raft.ReadLog().Select(static each => new LogEntry((int)each.Type, each.Term, each.Index, each.Data))];
        _log.Persist(new RaftBatch { Rewrite = rewrite });
    }
}
