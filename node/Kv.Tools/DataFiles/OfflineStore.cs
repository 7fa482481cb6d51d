using Kv.Backup;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Store.Leases;

namespace Kv.Tools.DataFiles;

/// <summary>Changes the database file of a stopped member, on the caller's thread.</summary>
internal sealed class OfflineStore(IDisk disk, MemberFiles files, PageFileOptions pages)
{
    private const long BatchBytes = 2 << 20;

    public Backend OpenDatabase()
    {
        disk.CreateDirectory(files.Snapshots);
        var options = new BackendOptions { CommitLane = new InlineLane(), Pages = pages, BatchBytesMax = BatchBytes };
        return Backend.Open(disk, files.PageFile, options);
    }

    /// <summary>Loads the store. It only records compactions, and the member deletes the rows when it starts.</summary>
    public static StoreParts Load(Backend backend)
    {
        var leases = new LeaseStore(backend, ttlMin: 1);
        return new StoreParts(
            backend,
            MvccStore.Open(backend, leases, new IdleLane()),
            leases,
            new AlarmStore(backend),
            new MembershipStore(backend),
            new AuthStore(backend),
            new NoTokens());
    }

    /// <summary>Applies the entries that the store lacks, committed or not. Membership changes are skipped, because
    /// the caller replaces the membership.</summary>
    public static void Apply(StoreParts store, MemberData data)
    {
        var applier = new Applier(store, data.Log.Metadata.ClusterId, data.Log.Metadata.NodeId);
        foreach (LogEntry entry in data.Entries)
        {
            if (entry.Index <= store.Backend.ConsistentIndex)
                continue;
            if (entry.Type == (int)EntryType.Normal)
                applier.Apply(entry.Index, entry.Term, entry.Data.Span, reply: null);
            store.Backend.SetConsistentIndex(entry.Index, entry.Term);
        }
    }

    /// <summary>Commits one member as the only voter, together with an applied entry.</summary>
    /// <returns>The record of a snapshot at that entry.</returns>
    public static LogSnapshot CommitAlone(
        Backend backend, MembershipStore members, ClusterMember self, IReadOnlySet<ulong> removed, EntryId applied)
    {
        members.Repair(new MemberList([self], removed, members.Version, members.Downgrade));
        ConfState conf = ConfState.Empty with { Voters = [new NodeId(self.Id)] };
        backend.Put(StoreBucket.Meta, ConfStates.Key, ConfStates.ToJson(conf));
        backend.SetConsistentIndex(applied.Index, applied.Term);
        backend.ForceCommit();
        return new LogSnapshot(applied.Index, applied.Term, ConfStates.ToLog(conf));
    }

    /// <summary>Does nothing if the revision is already that high. The database must be closed.</summary>
    public void RaiseRevision(long revision) => Rewrite((file, write) =>
    {
        if (RestoredRevision.Read(file) < revision)
            RestoredRevision.Raise(write, revision);
    });

    /// <summary>Does nothing if the auth revision is already that high. The database must be closed.</summary>
    public void RaiseAuthRevision(long revision) =>
        Rewrite((file, write) => RestoredAuthRevision.Raise(file, write, revision));

    /// <summary>The database must be closed.</summary>
    public void AddRoot(RootLogin root, ulong clusterId) =>
        Rewrite((file, write) => root.AddTo(file, write, clusterId));

    private void Rewrite(Action<PageFile, WriteTransaction> change)
    {
        using var file = PageFile.Open(disk, files.PageFile, pages);
        using WriteTransaction write = file.BeginWrite();
        change(file, write);
        write.Commit();
    }

    private sealed class InlineLane : ILane
    {
        public void Post(Action work) => work();
    }

    private sealed class IdleLane : ILane
    {
        public void Post(Action work)
        {
        }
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
