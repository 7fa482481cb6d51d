using System.Collections.Concurrent;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Store.Leases;

namespace Kv.Backup;

/// <summary>A member's store without the member. It applies entries with the node's own code, on the caller's thread,
/// while the previous batch is written. Changes of the membership are skipped, because a restore replaces it.</summary>
public sealed class ReplayStore : IDisposable
{
    // Compactions wait until the log has added this part of the database, which bounds the growth of the file and of
    // the index. Each run passes over the index, so their total cost follows the size of the log.
    private const int MergedPart = 128;
    private const long MergedBytesMin = 256 << 10;
    private const int RowOverheadBytes = 64;

    private const int ShrinkStepPages = 1024;

    private readonly ConcurrentQueue<Action> _compactionSteps = new();
    private readonly Applier _applier;
    private Task _committing = Task.CompletedTask;
    private long _bytesSinceCompaction;

    /// <param name="clusterId">The ID of the archived cluster, because some passwords are salted with it.</param>
    public ReplayStore(IDisk disk, string path, ulong clusterId, long batchBytes = 8 << 20)
    {
        var backend = Backend.Open(disk, path, new BackendOptions
        {
            CommitLane = new Lane(BeginCommit),
            BatchBytesMax = batchBytes,
            Pages = SnapshotRestore.PageOptions,
        });
        try
        {
            var leases = new LeaseStore(backend, ttlMin: 0);
            Parts = new StoreParts(
                backend,
                MvccStore.Open(backend, leases, new Lane(_compactionSteps.Enqueue)),
                leases,
                new AlarmStore(backend),
                new MembershipStore(backend),
                new AuthStore(backend),
                new NoTokens());
        }
        catch
        {
            backend.Dispose();
            throw;
        }

        _applier = new Applier(Parts, clusterId, memberId: 0);
    }

    public StoreParts Parts { get; }

    /// <summary>Whether compactions wait, so that the store merges them. A merged one may leave no hash.</summary>
    public bool MergesCompactions { get; set; } = true;

    /// <summary>The last applied entry.</summary>
    public ulong Index => Parts.Backend.ConsistentIndex;

    public long Revision => Parts.Kv.CurrentRevision;

    /// <summary>Applies the next entry. A request that failed in the cluster fails here in the same way.</summary>
    public void Apply(in PackedEntries entry)
    {
        ulong index = Index + 1;
        if (entry.Type == EntryType.Normal)
            _ = _applier.Apply(index, entry.Term, entry.Data, reply: null, ArchivedRules.Of(entry.Data));
        Parts.Backend.SetConsistentIndex(index, entry.Term);
        WorkWatch.Note(WorkUnit.ReplayedEntry);
        if (Parts.Kv.IsCompactionIdle)
            return;
        _bytesSinceCompaction += entry.Data.Length + RowOverheadBytes;
        long bytesMax = Math.Max(MergedBytesMin, Parts.Backend.InUseBytes / MergedPart);
        if (!MergesCompactions || _bytesSinceCompaction > bytesMax)
            FinishCompactions();
    }

    /// <summary>Writes all entries to the file. It records a waiting compaction, which its next user resumes.</summary>
    public void Commit()
    {
        EndCommit();
        Parts.Backend.ForceCommit();
        EndCommit();
    }

    public void FinishCompactions()
    {
        // Repeat, because a finished commit may enqueue another compaction step.
        while (!Parts.Kv.IsCompactionIdle)
        {
            for (Commit(); _compactionSteps.TryDequeue(out Action? step); EndCommit())
            {
                step();
                WorkWatch.Note(WorkUnit.CleanupStep);
            }
        }

        _bytesSinceCompaction = 0;
    }

    /// <summary>Runs one step of a defragmentation, and returns whether more are needed.</summary>
    public bool ShrinkSome()
    {
        bool isDone = false;
        Parts.Backend.ShrinkFile(ShrinkStepPages, step => isDone = step.Progress == DefragmentationProgress.Done);
        EndCommit();
        return !isDone;
    }

    public void Dispose()
    {
        _committing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
        Parts.Backend.Dispose();
    }

    private void BeginCommit(Action commit)
    {
        EndCommit();
        _committing = Task.Run(commit);
    }

    private void EndCommit() => _committing.GetAwaiter().GetResult();

    private sealed class Lane(Action<Action> post) : ILane
    {
        public void Post(Action work) => post(work);
    }

    private sealed class NoTokens : ITokens
    {
        public void Add(string token, string userName)
        {
        }

        public void Drop(string userName)
        {
        }

        public void DropAll()
        {
        }
    }
}
