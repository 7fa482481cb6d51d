using Kv.Backup;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;

namespace Kv.Tools.DataFiles;

/// <summary>Implements <c>--force-new-cluster</c> with a minimum revision, before the member opens its files. No entry
/// expresses the raise, so a snapshot must hide the old log from members that join. Each step is durable before the
/// next:
/// <code>
/// 1  append forced membership changes, and commit the whole WAL
/// 2  apply it, and make this member the only one
/// 3  record a snapshot at the last entry
/// 4  raise the auth revision, and then the revision
/// </code>
/// All steps can be repeated, and the raised revision shows that they are done. Unlike a detach, this keeps the WAL.
/// An archiver reads the rest of the old history there, and ends its timeline at the first forced change.</summary>
/// <param name="peerUrls">Used if the membership lacks this member.</param>
public sealed class ForcedRestore(IDisk disk, MemberFiles files, IReadOnlyList<string> peerUrls)
{
    /// <summary>Tests use smaller files.</summary>
    public LogOptions Log { get; init; } = new();

    public PageFileOptions Pages { get; init; } = new();

    /// <summary>A lower auth revision is raised to this one, together with the revision.</summary>
    public long MinAuthRevision { get; init; }

    /// <summary>Called with the etcd v2 keys before anything is changed. It may throw to keep them from being
    /// dropped.</summary>
    public Action<V2Keys>? CheckV2Keys { get; init; }

    /// <summary>Call after <see cref="MemberLog.Find"/> has found a WAL, and force the member as usual afterwards.
    /// </summary>
    /// <returns>False if nothing was changed: the revision is high enough, or the usual start refuses the files.
    /// </returns>
    /// <exception cref="CorruptDataException">The files are damaged.</exception>
    /// <exception cref="IOException">The directory is in use, or the disk failed.</exception>
    public bool Run(long minRevision)
    {
        if (ReadRevision() >= minRevision || MemberData.Read(disk, files) is not { } data)
            return false;
        CheckV2Keys?.Invoke(data.V2Keys);
        var database = new OfflineStore(disk, files, Pages);
        using (Backend backend = database.OpenDatabase())
        {
            StoreParts store = OfflineStore.Load(backend);
            ulong logged = data.Entries.Count > 0 ? data.Entries[^1].Index : data.From.Index;
            if (backend.ConsistentIndex > logged || store.Members.IsRemoved(data.Log.Metadata.NodeId))
                return false;
            MakeAlone(store, data);
        }

        if (MinAuthRevision > 0)
            database.RaiseAuthRevision(MinAuthRevision);
        database.RaiseRevision(minRevision);
        return true;
    }

    private long ReadRevision()
    {
        if (!MemberData.HasContent(disk, files.PageFile))
            return 0;
        using var pages = PageFile.Open(disk, files.PageFile, new PageFileOptions { ReadOnly = true });
        return RestoredRevision.Read(pages);
    }

    private void MakeAlone(StoreParts store, MemberData data)
    {
        ulong id = data.Log.Metadata.NodeId;
        ClusterMember self = data.Members.Find(id) ?? new(id, peerUrls, IsLearner: false, Name: "", ClientUrls: []);
        HashSet<ulong> removed = [.. data.Members.Removed, .. data.Members.Members.Select(each => each.Id)];
        removed.Remove(id);

        LogContents contents = LogWriter.Open(disk, files.Log, data.From, Log, out LogWriter writer);
        using (writer)
        {
            (ulong term, ulong index) = (Math.Max(contents.State.Term, data.Last.Term), contents.LastIndex);
            foreach (ConfChange change in ChangesOf(data.Members, self))
                writer.AppendEntry((int)EntryType.ConfChange, term, ++index, ConfChangeCodec.Encode(change));
            writer.AppendState(new LogState(term, contents.State.Vote, Commit: index));
            writer.Sync();

            OfflineStore.Apply(store, data);
            LogSnapshot snapshot = OfflineStore.CommitAlone(
                store.Backend, store.Members, self with { IsLearner = false }, removed, new EntryId(term, index));
            new SnapshotFiles(disk, files).RecordOwn(writer, snapshot, store.Members.ToV2StoreJson(), observer: null);
            writer.Close();
        }
    }

    // If the member is already alone, write a no-op change: an archiver detects the recovery by a forced entry.
    private static IEnumerable<ConfChange> ChangesOf(MemberList members, ClusterMember self)
    {
        ConfState conf = ConfState.Empty with
        {
            Voters = [.. members.Members.Where(each => !each.IsLearner).Select(each => new NodeId(each.Id))],
            Learners = [.. members.Members.Where(each => each.IsLearner).Select(each => new NodeId(each.Id))],
        };
        var id = new NodeId(self.Id);
        return ForcedCluster.Changes(conf, id, self.PeerUrls)
            .DefaultIfEmpty(new ConfChange(0, ConfChangeType.UpdateNode, id, MemberJson.Encode(self)));
    }
}
