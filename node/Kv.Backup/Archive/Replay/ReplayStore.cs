using Kv.Files;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Store.Leases;

namespace Kv.Backup;

/// <summary>A member's store without the member. It applies entries with the node's own code, on the caller's thread,
/// while the previous batch is written. Changes of the membership are skipped, because a restore replaces it.</summary>
public sealed class ReplayStore : IDisposable
{
    private readonly Queue<Action> _compactionSteps = new();
    private readonly Applier _applier;
    private Task _committing = Task.CompletedTask;

    /// <param name="clusterId">The ID of the archived cluster, because some passwords are salted with it.</param>
    public ReplayStore(IDisk disk, string path, ulong clusterId, long batchBytes = 8 << 20)
    {
        var backend =
            Backend.Open(disk, path, new() { CommitLane = new Lane(BeginCommit), BatchBytesMax = batchBytes });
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

    /// <summary>The last applied entry.</summary>
    public ulong Index => Parts.Backend.ConsistentIndex;

    public long Revision => Parts.Kv.CurrentRevision;

    /// <summary>Applies the next entry. A request that failed in the cluster fails here in the same way.</summary>
    public void Apply(in PackedEntries entry)
    {
        ulong index = Index + 1;
        if (entry.Type == EntryType.Normal)
            _ = _applier.Apply(index, entry.Term, entry.Data, reply: null);
        Parts.Backend.SetConsistentIndex(index, entry.Term);
        if (!Parts.Kv.IsCompactionIdle)
            Commit();
    }

    /// <summary>Finishes any compaction, and writes everything to the file.</summary>
    public void Commit()
    {
        // Repeat, because a finished commit may enqueue another compaction step.
        do
        {
            for (EndCommit(); _compactionSteps.TryDequeue(out Action? step); EndCommit())
                step();
            Parts.Backend.ForceCommit();
            EndCommit();
        }
        while (!Parts.Kv.IsCompactionIdle);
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
