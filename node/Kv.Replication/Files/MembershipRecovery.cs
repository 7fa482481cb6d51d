using System.Text.Json;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Snap;
using Kv.Primitives;
using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Determines the membership at the database file's applied index.
/// <para>A data directory records the membership in several places, which may disagree:</para>
/// <code>
/// record                          reliability
/// .snap file plus later entries   authoritative up to etcd 3.5; later versions and kv-node write it too
/// ConfState in the .snap file     authoritative for voters and learners in every version
/// ConfState in the database       stale after an etcd 3.5 restore, until the next membership change
/// "members" bucket                etcd 3.5.1 to 3.5.19: promoted learners are still listed as learners;
///                                 after an etcd 3.4 restore: also lists the former cluster's members
/// </code>
/// <para>So the members and their roles come from the <c>.snap</c> file and the entries after it. The
/// database file only supplies information that is missing there.</para></summary>
public static class MembershipRecovery
{
    /// <param name="contents">The WAL, starting at the newest snapshot that the database file covers.</param>
    /// <param name="entries">The WAL's entries, converted to Raft entries.</param>
    /// <param name="applied">The database file's applied index.</param>
    /// <exception cref="CorruptDataException">A membership record is corrupt.</exception>
    /// <exception cref="BootstrapException">The WAL and the database belong to different clusters.</exception>
    public static RecoveredMembership Run(
        IDisk disk,
        MemberFiles files,
        LogContents contents,
        IReadOnlyList<Entry> entries,
        Backend backend,
        ulong applied)
    {
        using var store = StoreSnapshot.Begin(backend);
        MemberList stored = store.Members;
        SnapFile? file = LoadFile(disk, files, contents.From);
        IEnumerable<ulong> logged = MembersNamedIn(contents, entries);

        // After a restore by etcd 3.4, the database lists the former cluster until it has applied entries. The .snap
        // file is always right, and comes with the database.
        if (applied > contents.From.Index && stored.Members.Count > 0)
            RequireSameCluster(logged, [.. stored.Members.Select(member => member.Id), .. stored.Removed], files);
        else if (file is not null && contents.From.ConfState is not null)
            RequireSameCluster(logged, [.. ConfStates.FromLog(file.Members).Voters.Select(id => id.Value)], files);

        V2Document? document = file is null ? null : TryRead(file.Document);
        if (contents.From.Index > 0 && document is null)
        {
            // The .snap file was deleted or is damaged.
            ConfState known = ConfStates.AtApplied(contents, entries, backend, applied);
            var requests = new MembershipReplay(Fit(stored, known, stored), new V2Keys(), stored);
            Replay(requests, entries, applied: 0);
            return new RecoveredMembership(known, requests.Members, requests.Keys);
        }

        ConfState conf = file is null ? ConfState.Empty : ConfStates.FromLog(file.Members);
        MemberList start = document is null ? MemberList.Empty : Fit(document, conf, stored);
        var replay = new MembershipReplay(start, document?.Keys ?? new V2Keys(), stored);
        conf = Replay(replay, entries, applied, conf);
        MemberList members = replay.Members with
        {
            Removed = StillRemoved(replay.Members, stored, entries.Where(entry => entry.Index > applied)),
            Version = stored.Version.Length > 0 ? stored.Version : start.Version,
            Downgrade = stored.Downgrade,
        };
        return new RecoveredMembership(conf, members, replay.Keys);
    }

    /// <summary>Returns the members of a snapshot from the leader. <paramref name="stored"/> is the member list in the
    /// snapshot's database file.</summary>
    public static MemberList Of(Snapshot snapshot, MemberList stored) =>
        TryRead(snapshot.Data) is { } document
            ? Fit(document, snapshot.Conf, stored)
            : Fit(stored, snapshot.Conf, stored);

    /// <summary>Returns the members of a snapshot whose database file is newer than its message. Names and URLs come
    /// from the file, and <paramref name="conf"/> gives the membership at the file's index.</summary>
    public static MemberList After(Snapshot snapshot, ConfState conf, MemberList stored)
    {
        MemberList earlier = Of(snapshot, stored);
        return Fit(stored with { Removed = stored.Removed.Union(earlier.Removed).ToHashSet() }, conf, earlier);
    }

    /// <summary>Parses the v2 store in a <c>.snap</c> file or snapshot message. Returns null if it is missing or
    /// malformed.</summary>
    public static V2Document? TryRead(ReadOnlyMemory<byte> document)
    {
        if (document.IsEmpty)
            return null;
        try
        {
            return V2Document.Read(document.Span);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    // The database has no cluster ID, but the IDs of members derive from their cluster's token.
    private static void RequireSameCluster(IEnumerable<ulong> logged, HashSet<ulong> stored, MemberFiles files)
    {
        if (stored.Count == 0 || stored.Overlaps(logged))
            return;
        throw new BootstrapException(
            $"the WAL in {files.Log} belongs to another cluster than {files.PageFile}, because they have no member in "
            + "common. No entry was applied. Check --wal-dir: a restore needs the same one as the member");
    }

    private static IEnumerable<ulong> MembersNamedIn(LogContents contents, IReadOnlyList<Entry> entries)
    {
        yield return contents.Metadata.NodeId;
        ConfState first = contents.From.ConfState is { } logged ? ConfStates.FromLog(logged) : ConfState.Empty;
        foreach (NodeId voter in first.Voters)
            yield return voter.Value;
        foreach (Entry entry in entries)
        {
            if (entry.Type != EntryType.Normal && ConfChangeCodec.TryDecode(entry.Data, out ConfChange? change))
                yield return change.Node.Value;
        }
    }

    // etcd's own repair marks a former cluster's members as removed only in the database file, so keep those marks.
    // Drop a mark if the member is current, or if its removal is not applied yet (etcd 3.4 writes the mark early).
    private static HashSet<ulong> StillRemoved(MemberList replayed, MemberList stored, IEnumerable<Entry> unapplied)
    {
        HashSet<ulong> removed = [.. stored.Removed.Where(id => replayed.Find(id) is null)];
        foreach (Entry entry in unapplied)
        {
            if (entry.Type != EntryType.Normal && ConfChangeCodec.TryDecode(entry.Data, out ConfChange? change))
                removed.Remove(change.Node.Value);
        }

        removed.UnionWith(replayed.Removed);
        return removed;
    }

    private static MemberList Fit(V2Document document, ConfState conf, MemberList stored) => Fit(
        stored with
        {
            Members = document.Members,
            Removed = document.Removed,
            Surplus = document.Surplus,
            Version = stored.Version.Length > 0 ? stored.Version : document.Version,
        },
        conf,
        stored);

    // Combines the IDs and roles from the ConfState with the names and URLs from the list.
    private static MemberList Fit(MemberList list, ConfState conf, MemberList fallback)
    {
        ClusterMember[] members =
        [
            .. conf.Voters.Concat(conf.VotersOutgoing).Concat(conf.Learners).Distinct().Order()
                .Select(id => (list.Find(id.Value) ?? fallback.Find(id.Value) ?? Nameless(id)) with
                {
                    IsLearner = conf.Learners.Contains(id),
                }),
        ];
        HashSet<ulong> ids = [.. members.Select(static member => member.Id)];
        return list with
        {
            Members = members,
            Removed = list.Removed.Except(ids).ToHashSet(),
            Surplus = [.. list.Surplus.Where(each => !ids.Contains(each.Id) && !list.Removed.Contains(each.Id))],
        };
    }

    private static ClusterMember Nameless(NodeId id) => new(id.Value, [], IsLearner: false, Name: "", ClientUrls: []);

    private static SnapFile? LoadFile(IDisk disk, MemberFiles files, in LogSnapshot from)
    {
        string path = SnapDirectory.PathOf(files.Snapshots, from);
        return from.Index > 0 && disk.FileExists(path) ? SnapDirectory.Load(disk, path, out _) : null;
    }

    private static ConfState Replay(
        MembershipReplay replay, IReadOnlyList<Entry> entries, ulong applied, ConfState? conf = null)
    {
        conf ??= ConfState.Empty;
        foreach (Entry entry in entries)
        {
            bool isApplied = entry.Index <= applied;
            if (entry.Type == EntryType.Normal)
                replay.Apply(entry.Data.Span, isApplied);
            else if (isApplied)
                conf = Apply(replay, entry, conf);
        }

        return conf;
    }

    private static ConfState Apply(MembershipReplay replay, in Entry entry, ConfState conf)
    {
        if (!ConfChangeCodec.TryDecode(entry.Data, out ConfChange? change))
            return conf;
        KvError error = replay.Apply((MemberChange)change.Type, change.Node.Value, change.Context.Span);
        return error == KvError.None && ConfChanger.TryApply(conf, change.ToV2(), out ConfState? next) ? next : conf;
    }
}

/// <summary>The membership recovered at startup.</summary>
/// <param name="Conf">The voters and learners, for Raft.</param>
/// <param name="Members">The members' names and URLs, the removed IDs and the cluster version.</param>
/// <param name="Keys">The keys that clients stored through the v2 API.</param>
public sealed record RecoveredMembership(ConfState Conf, MemberList Members, V2Keys Keys);
